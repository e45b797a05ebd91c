/* SPDX-License-Identifier: MIT */
/*
 * exchange_base.h - what the exchange remembers about a share
 *
 * The *base* of a path is the pair of entries that were last known to be equal.  The *notes* are
 * further keys and values: the held-back list, replaced ignore rules, and the branches.  Nothing
 * here says what remains to be done.
 *
 * Each change also appends a record to a buffer, which the caller appends to a file.  A record is
 * its kind (1 byte), the lengths of a key and a value (4 bytes each), both of those, and the XXH3
 * of all that (8 bytes).  An empty value deletes the key.  This module makes no system call.
 */
#ifndef PEERFS_EXCHANGE_BASE_H
#define PEERFS_EXCHANGE_BASE_H

#include "exchange/exchange_tree.h"

/* Only type, is_conflict, mode, id, version, size and mtime_ns are kept.  A file that the exchange
 * has written has no version at first.  A directory that one side has removed, and that the other
 * keeps for its private entries, is absent on one side. */
struct exchange_pair {
	struct exchange_entry side[EXCHANGE_SIDES];
};

/* The first byte of a note's key. */
enum exchange_note : uint8_t {
	EXCHANGE_NOTE_HELD = 'h', /* exchange_private.c */
	EXCHANGE_NOTE_RULES = 'r', /* exchange_git.c */
	EXCHANGE_NOTE_BRANCH = 'b', /* exchange_branch.c */
	EXCHANGE_NOTE_STORE = 's', /* exchange_restore.c */
	EXCHANGE_NOTE_DIRECTORY = 'd', /* exchange_share.c */
};

struct exchange_base {
	struct map *pairs; /* by path */
	struct map *paths[EXCHANGE_SIDES]; /* by id */
	struct map *notes;
	uint64_t files, bytes; /* in the pairs */
	uint64_t removals; /* of pairs.  The records of those still have their paths. */
	struct wr unsaved; /* records; the caller resets it */
};

void exchange_base_init(struct exchange_base *base);
void exchange_base_fini(struct exchange_base *base);

/* Apply the records of a file, up to the first invalid one.  Returns the length of those. */
size_t exchange_base_load(struct exchange_base *base, struct bytes file);

/* Write the shortest file that has the same contents. */
void exchange_base_dump(const struct exchange_base *base, struct wr *to);

/* Both sides of the result are absent if the path has no base. */
struct exchange_pair exchange_base_get(const struct exchange_base *base, struct bytes path);

/* Set the base of a path.  Two absent sides delete it. */
void exchange_base_put(struct exchange_base *base, struct bytes path,
		       const struct exchange_pair *pair);

/* Move the base of a path, and of everything below it. */
void exchange_base_move(struct exchange_base *base, struct bytes from, struct bytes to);

/* Find the path whose base has an id on one side.  *ret is valid until the next change. */
bool exchange_base_find(const struct exchange_base *base, enum exchange_side side,
			struct inode_id id, struct bytes *ret);

/* Return true if two pairs are stored as the same bytes. */
bool exchange_base_equal(const struct exchange_pair *a, const struct exchange_pair *b);

/* Set a note.  Its value is not empty. */
void exchange_base_note(struct exchange_base *base, struct bytes key, struct bytes value);

#endif
