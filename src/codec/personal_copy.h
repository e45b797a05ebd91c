/* SPDX-License-Identifier: MIT */
/*
 * personal_copy.h - the sealed copy of a personal file, and the record of a sealing key
 *
 * Both are values of hidden extended attributes of a folder's root.  peerfs-personal(5) specifies
 * them.  Any writer of the folder can store any bytes there.
 */
#ifndef PEERFS_PERSONAL_COPY_H
#define PEERFS_PERSONAL_COPY_H

#include "codec/seal.h"

#define PERSONAL_COPY_PREFIX "peerfs.personal.copy."
#define PERSONAL_KEY_PREFIX "peerfs.personal.key."
#define PERSONAL_UNLOCK_PREFIX "peerfs.personal.unlock."

/* A copy that reaches all three limits still fits into an extended attribute. */
constexpr uint32_t PERSONAL_BYTES_MAX = 56 << 10;
constexpr size_t PERSONAL_READERS_MAX = 64;
constexpr size_t PERSONAL_PATH_MAX = 2048;

struct personal_name { /* of an attribute */
	char text[96];
};

struct personal_place { /* The signature covers it, so a value counts nowhere else. */
	const struct folder_id *folder;
	struct bytes name; /* of the attribute */
};

/* ---- copies ---- */

struct personal_copy {
	struct device_id writer; /* These two fields are not encrypted. */
	int64_t time_ms;
	struct hash readers; /* the hash of the keys that open the copy */
	struct inode_id dir; /* the nearest shared directory above the file */
	struct bytes path; /* from the root, without a leading slash, when the file was saved */
	size_t dir_len; /* of the part of the path that leads to dir, with its last slash */
	struct bytes contents;
	int64_t removed_ms; /* when the file was removed with these contents, or 0 */
	bool excludes_folder_keys; /* It is never sealed for a folder's recovery key. */
	struct bytes reader_tags; /* for personal_copy_has_reader() */
};

/* Return true if an opened copy is sealed for a key, which is not its writer's. */
bool personal_copy_has_reader(const struct personal_copy *c, const struct device_id *key);

/* Return the part of the path below the copy's directory.  It is usually one name. */
static inline struct bytes personal_copy_rest(const struct personal_copy *c)
{
	return (struct bytes){c->path.at + c->dir_len, c->path.len - c->dir_len};
}

/* Return the beginning of the names of all attributes that a computer writes with a sealing key. */
struct personal_name personal_copy_prefix(const struct device_id *sealing_key);
struct personal_name personal_copy_name(const struct device_id *sealing_key, uint32_t slot);

/* Return the beginning of the names under which a computer passes the keys of other computers'
 * copies on to a paper.  If paper is NULL, it is the beginning for all papers. */
struct personal_name personal_copy_unlock_prefix(const struct device_id *sealing_key,
						 const struct device_id *paper);

/*
 * Append the sealed form of a copy.  Its fields writer, readers and reader_tags are not read.
 * readers is an array of public keys that starts with the writer's, and seed must be secret and
 * new.  Returns ERR_MALFORMED if a reader's key is invalid, or ERR_NOMEM.
 */
enum err personal_copy_seal(struct wr *to, const struct sign_pair *writer, struct personal_place at,
			    const struct personal_copy *c, struct bytes readers,
			    const uint8_t seed[KEY_LEN]) MUST_USE;

/* Read the two fields that are not encrypted, without checking the signature. */
bool personal_copy_peek(struct bytes value, struct personal_copy *ret);

/* Check the signature, and decrypt into *plain, from which *ret borrows.  Anybody can seal for a
 * reader, so the caller must judge ret->writer. */
bool personal_copy_open(struct bytes value, const struct sign_pair *reader,
			struct personal_place at, struct wr *plain, struct personal_copy *ret);

/* These are the two halves of personal_copy_open().  The first gets the key of this one copy, and
 * checks no signature. */
bool personal_copy_unbox(struct bytes value, const struct sign_pair *reader, uint8_t key[KEY_LEN]);
bool personal_copy_decrypt(struct bytes value, const uint8_t key[KEY_LEN], struct personal_place at,
			   struct wr *plain, struct personal_copy *ret);

/* Decode the plaintext of a copy.  The path of a valid one has no empty name, "." or "..". */
bool personal_copy_decode(struct bytes plain, struct personal_copy *ret);

/* ---- sealing keys ---- */

struct personal_key {
	struct device_id sealing_key;
	struct bytes computers; /* an array of the devices that this one counts as its user's */
};

/* Derive a computer's sealing key.  It needs both the device key and the salt of one store. */
void personal_copy_derive_key(const struct sign_pair *device, const uint8_t salt[KEY_LEN],
			      struct sign_pair *ret);

struct personal_name personal_copy_key_name(const struct device_id *device);

/* Append the signed record of a device's sealing key. */
void personal_copy_put_key(struct wr *to, const struct sign_pair *device,
			   const struct folder_id *folder, const struct personal_key *key);

/* Check and decode such a record.  *ret borrows from the value. */
bool personal_copy_get_key(struct bytes value, const struct device_id *device,
			   const struct folder_id *folder, struct personal_key *ret);

/* ---- the keys that one computer has seen ---- */

struct personal_pin {
	struct device_id device, sealing_key;
	uint32_t keys; /* how many that device has had, with this one */
	uint64_t answer_ms; /* of the user's yes when this key was first seen */
	bool is_doubted; /* The key may be that of the computer's next user. */
};

void personal_copy_put_pin(struct wr *to, const struct personal_pin *pin);

/* Decode the next pin.  Returns false at the end, or if it is invalid. */
bool personal_copy_get_pin(struct rd *r, struct personal_pin *ret);

#endif
