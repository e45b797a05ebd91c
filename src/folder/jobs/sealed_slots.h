/* SPDX-License-Identifier: MIT */
/*
 * sealed_slots.h - the table of this computer's sealed copies, and the slot that each one takes
 *
 * The caller serializes all calls, and does not hold the folder lock.  An index stays valid until
 * the next sealed_slots_load(), and a pointer to a slot until the next copy is stored.
 */
#ifndef PEERFS_SEALED_SLOTS_H
#define PEERFS_SEALED_SLOTS_H

#include "codec/personal_copy.h"
#include "folder/host.h"

enum slot_state {
	SLOT_FREE,
	SLOT_USED,
	SLOT_UNWANTED, /* Its copy is removed as soon as the slot may be changed. */
};

struct sealed_slot {
	enum slot_state state;
	uint32_t number; /* in the name of the attribute */
	bool is_of_this_run; /* The running daemon has written it. */
	int64_t written_ms; /* the time of the attribute's last change, if it is of an earlier run
			     */
	uint64_t checksum; /* of the attribute's value */

	/* These describe the copy. */
	int64_t time_ms, removed_ms;
	struct hash readers, contents;
	struct hash reviewed; /* the digest of the readers that it was last found to agree with */
	struct inode_id dir;
	struct hash rest; /* the hash of the path below dir */
	size_t rest_len;
};

struct sealed_slots { /* It is zeroed at first, and only this module writes it. */
	struct host *host;
	const struct sign_pair *key;
	bool is_loaded;
	struct wr table; /* an array of struct sealed_slot */
	uint64_t losses; /* It grows when anything else than this module removes a copy. */
	bool has_met_member; /* as in struct personal_store */
	struct map *locations; /* the name of an attribute -> the place of its file; or NULL */
};

void sealed_slots_fini(struct sealed_slots *s);

/* Say when this computer last found that it was restored from a backup.  That holds for all
 * folders, and any thread may call it. */
void sealed_slots_set_restored(int64_t restored_ms);

/* Make the table agree with the attributes under a sealing key, which it borrows. */
enum err sealed_slots_load(struct sealed_slots *s, struct host *h,
			   const struct sign_pair *key) MUST_USE;

size_t sealed_slots_count(const struct sealed_slots *s);

/* Return a slot that has a wanted copy, and otherwise NULL.  Any index is allowed. */
const struct sealed_slot *sealed_slots_at(const struct sealed_slots *s, size_t index);

/* Return the description of a copy, to compare slots with. */
struct sealed_slot sealed_slots_describe(const struct personal_copy *copy);

bool sealed_slots_is_same_file(const struct sealed_slot *a, const struct sealed_slot *b);

/* Find the newest copy of a file that is older than a time.  Returns SIZE_MAX if there is none. */
size_t sealed_slots_find_before(const struct sealed_slots *s, const struct sealed_slot *file,
				int64_t before_ms);

/* Decrypt the copy in a slot into *plain, from which *ret borrows.  Returns ERR_AGAIN if it has
 * changed since the table was loaded. */
enum err sealed_slots_open(struct sealed_slots *s, size_t index, struct wr *plain,
			   struct personal_copy *ret) MUST_USE;

/* Seal a copy for some keys, and store it in a slot that has no other one. */
enum err sealed_slots_add(struct sealed_slots *s, const struct personal_copy *copy,
			  struct bytes keys) MUST_USE;

/* Return true if the copy in a slot can be replaced or removed now. */
bool sealed_slots_may_change(struct sealed_slots *s, size_t index);

/* Replace a copy by another form of itself.  That takes another slot if this one cannot be changed
 * now. */
enum err sealed_slots_replace(struct sealed_slots *s, size_t index,
			      const struct personal_copy *copy, struct bytes keys) MUST_USE;

/* Record that a copy needs no other readers while their digest stays the same. */
void sealed_slots_set_reviewed(struct sealed_slots *s, size_t index, const struct hash *digest);

/* Take a copy out of the table.  If it cannot be removed now, sealed_slots_sweep() tries again. */
void sealed_slots_drop(struct sealed_slots *s, size_t index);
void sealed_slots_sweep(struct sealed_slots *s);

/* Remember the file of a copy of any computer.  After a failure, it is only decrypted again. */
void sealed_slots_remember(struct sealed_slots *s, const char *name, struct bytes value,
			   const struct personal_copy *copy);

/* Get the directory and the path of such a copy.  *ret borrows from the empty *path.  Returns false
 * if it is not known. */
bool sealed_slots_recall(const struct sealed_slots *s, const char *name, struct bytes value,
			 struct wr *path, struct personal_copy *ret);

#endif
