/* SPDX-License-Identifier: MIT */
/*
 * ack.h - what a member has applied, signed: by these, removals can be forgotten
 *
 * It says: whatever I have not issued yet was written by one who had applied `acked`.  Members pass
 * each other's on, so that two who never meet hear of each other, and a liar can lie for itself
 * alone.  The bytes are those of peerfs-wire(5).
 */
#ifndef ACK_H
#define ACK_H

#include "base/vector.h"
#include "codec/seal.h"

#define ACK_HEAD_BYTES (4 + 1 + 32 + 32 + 8 + HASH_LEN)
#define ACK_BYTES_MAX (ACK_HEAD_BYTES + 2 * HASH_LEN + 3 * (4 + VECTOR_MAX * 16) + SIG_LEN)

struct ack_promise { /* of a keeper: all contents that it is to keep are on its disk;
		      * retention/keepers.h
		      */
	struct hash terms; /* of what has been said in the roster about keeping */
	struct hash bundles; /* of the tags of the last bundles of through */
	const struct vector *through; /* in the tree of this vector; NULL: there is no promise */
};

/*
 * A promise may exclude files.  Each exclusion is an entry of `through` that names no bundle.  The
 * first release waits for such a bundle, so it never counts the promise, but it relays it.
 */
#define ACK_EXCLUDES (UINT64_C(1) << 63) /* in the seq of such an entry */

/* Return the entry that excludes a file.  With op 0, it excludes all files of that writer id. */
static inline struct where ack_exclusion(struct inode_id file)
{
	return (struct where){~file.inc + file.op, file.op | ACK_EXCLUDES};
}

/* Return true if a promise excludes the file. */
bool ack_excludes(const struct ack_promise *p, struct inode_id file);

/* Return true if a promise takes back part of the previous one: it is none, or excludes more. */
bool ack_withdraws(const struct ack_promise *p, const struct ack_promise *previous);

/*
 * A writer signs the promise of a helper.  The signature takes the place of the two hashes, which
 * every member computes for itself.  Two entries of `through` with ACK_EXCLUDES have the starts of
 * the writer's id and of the terms.
 */
#define ACK_SIGNER UINT64_MAX /* the inc of such an entry */
#define ACK_TERMS (UINT64_MAX - 1)

/* Return the seq of such an entry. */
static inline uint64_t ack_mark(const uint8_t id_or_terms[HASH_LEN])
{
	return bytes_get_u64(id_or_terms) | ACK_EXCLUDES;
}

/* The inc of the first entry of an interim part (codec/interim.h). */
#define ACK_INTERIM UINT64_C(0xc94e545200000000)

static inline bool ack_is_interim(struct where entry)
{
	return (entry.seq & ACK_EXCLUDES) && entry.inc >= ACK_INTERIM &&
	       entry.inc < ACK_INTERIM + VECTOR_MAX;
}

static inline bool ack_is_exclusion(struct where entry)
{
	return (entry.seq & ACK_EXCLUDES) && entry.inc < ACK_TERMS && !ack_is_interim(entry);
}

/* Return a number that identifies a signed promise, or 0 if p is NULL or has no vector. */
uint64_t ack_promise_tag(const struct ack_promise *p);

/* Replace the two hashes of a promise with a signature over it.  Returns ERR_NOMEM. */
enum err ack_promise_sign(struct ack_promise *p, const struct sign_pair *by) MUST_USE;

/* Return true if a device has signed p, and the promise had these hashes. */
bool ack_promise_verify(const struct ack_promise *p, const struct hash *terms,
			const struct hash *bundles, const struct device_id *by);

/* Copy the signature out of a promise, or into it. */
void ack_promise_get_signature(const struct ack_promise *p, uint8_t ret[SIG_LEN]);
void ack_promise_set_signature(struct ack_promise *p, const uint8_t signature[SIG_LEN]);

struct ack {
	struct folder_id folder;
	struct device_id device; /* whose it is */
	uint64_t t; /* its clock: of two the one with the greater counts */
	struct hash roster; /* digest of the roster it holds */
	struct vector *held; /* what it holds; owned by whoever decoded; NULL: empty */
	struct vector *acked; /* likewise; held covers it */
	struct ack_promise promise; /* its vector likewise */
};
/* Appends and signs; by is a->device. */
void ack_encode(struct wr *w, const struct ack *a, const struct sign_pair *by);
/* No signature check.  The vectors are the caller's.  ERR_MALFORMED, ERR_VERSION, ERR_NOMEM. */
enum err ack_decode(struct bytes from, struct ack *ret) MUST_USE;
bool ack_verify(struct bytes whole, const struct ack *a);
void ack_fini(struct ack *a); /* drops its vectors */

/*
 * The short form of an acknowledgement without a promise and without exceptions leaves out the
 * fields of a context.  The signature is that of the whole form, which the receiver rebuilds.
 */
#define ACK_SHORT_BYTES (1 + 32 + 8 + SIG_LEN)

struct ack_short {
	struct device_id device;
	uint64_t t;
	uint8_t sig[SIG_LEN];
};

struct ack_context { /* all borrowed */
	const struct folder_id *folder;
	const struct hash *roster;
	const struct vector *held; /* NULL: empty */
};

/* Append the short form of a valid acknowledgement.  Returns false if the context cannot restore
 * it, or if there is no memory. */
bool ack_abridge(struct wr *w, struct bytes whole, const struct ack_context *context);

/* Returns false unless the bytes are a short form. */
bool ack_decode_short(struct bytes from, struct ack_short *ret);

/* Append the whole form.  Its signature is valid only if the context is the right one. */
void ack_expand(struct wr *w, const struct ack_short *a, const struct ack_context *context);

/* Find the author of either form, without checking the rest.  Returns false if it is too short. */
bool ack_author(struct bytes from, struct device_id *ret);

#endif
