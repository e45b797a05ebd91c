/* SPDX-License-Identifier: MIT */
/*
 * fingerprints.h - remember which keys the blocks of sorted runs have
 *
 * A walk over all files asks for every chunk, in the random order of their hashes.  Each question
 * would read a block of the index, and on a hard disk that is a seek.  With the fingerprints of its
 * keys, a block is read once.  They take 8 bytes for each key, or 86 MB for a TiB of contents.
 *
 * A fingerprint has 64 bits, because a keeper confirms its copies by such a walk.  It is seeded
 * with the run's random id, so no other device can choose names that collide.
 */
#ifndef FINGERPRINTS_H
#define FINGERPRINTS_H

#include "store/block.h"

/* Zero it first, and use it in one thread at a time. */
struct fingerprints {
	uint64_t bytes_max; /* set by the owner */
	struct map *blocks; /* struct block_id -> the fingerprints; NULL if there are none */
	bool is_in_use; /* there has been a question since fingerprints_rest() */
};

struct block_id {
	uint64_t run_id;
	uint32_t number;
};

/* Return ERR_OK if the block has the key, ERR_NOENT if not, and ERR_AGAIN if it must be read. */
enum err fingerprints_find(struct fingerprints *f, struct block_id id, struct bytes key) MUST_USE;
/* Remember the keys of a block.  Does nothing at the limit, or without memory. */
void fingerprints_add(struct fingerprints *f, struct block_id id, const struct block *block);
/* Forget the blocks of a run that has been replaced. */
void fingerprints_forget_run(struct fingerprints *f, uint64_t run_id);
uint64_t fingerprints_bytes(const struct fingerprints *f);

/* Free all memory and return true, unless there has been a question since the previous call. */
bool fingerprints_rest(struct fingerprints *f);
void fingerprints_release(struct fingerprints *f); /* frees all memory; it remains usable */

#endif
