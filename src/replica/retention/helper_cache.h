/* SPDX-License-Identifier: MIT */
/* helper_cache.h - which blocks a helper must hold, and the eviction of the others */
#ifndef HELPER_CACHE_H
#define HELPER_CACHE_H

#include "replica/retention/keepers.h"
#include "replica/transfer/receipts.h"

/* A keeper does not count for its own request during this time.  Otherwise contents that are larger
 * than the cache would be acknowledged part by part. */
#define HELPER_CACHE_GRACE_USEC (UINT64_C(10) * 1000 * 1000)
#define HELPER_CACHE_NAMES_MAX (1u << 19) /* in memory; beyond that, more blocks are held */

struct helper_cache { /* zeroed: it holds nothing */
	bool holds_all; /* the names are then those of the blocks that are not held */
	struct map *names; /* the first 8 bytes of each; may be NULL */
	const struct vector *through; /* the bundles that name the held blocks; owned, or NULL */
	uint64_t grace_usec; /* nothing is released before */
	bool is_saved; /* the index has the row that says that its list of held blocks is complete
			*/
	bool is_sweeping; /* the index may list blocks after `swept` that are no longer held */
	uint64_t swept;
	/* The running eviction: */
	uint64_t goal; /* bytes that are still to be freed; 0: none is running */
	struct hash cursor;
	uint32_t empty_laps;
	uint32_t refused; /* blocks without receipts since the last drop */
	struct helper_sample *sample; /* or NULL */
	struct receipts_batch *batch; /* or NULL */
	uint64_t freed; /* bytes since the start */
};
void helper_cache_fini(struct helper_cache *c);

/* Hold every stored block.  bundles may be NULL: all bundles that exist when it is released. */
void helper_cache_hold_all(struct helper_cache *c, const struct vector *bundles);

/* Hold a block, which need not be stored yet.  It belongs to a version in these bundles.  Returns
 * ERR_NOMEM or ERR_IO. */
enum err helper_cache_hold(struct helper_cache *c, struct kv *kv, const struct hash *block,
			   const struct vector *bundles) MUST_USE;

/* At a start, hold only the blocks that the index lists, if its list is complete.  With holds_all,
 * hold all of them anyway.  Returns ERR_NOMEM or ERR_IO. */
enum err helper_cache_load(struct helper_cache *c, struct kv *kv, const struct vector *bundles,
			   bool holds_all) MUST_USE;

/* Bring the index up to date.  Call it at the end of each step.  Returns ERR_NOMEM or ERR_IO. */
enum err helper_cache_save(struct helper_cache *c, struct kv *kv) MUST_USE;

/* Record that a block was stored.  Returns true if it may be evicted. */
bool helper_cache_stored(struct helper_cache *c, const struct hash *block);

/* Release all held blocks if enough keepers have them.  Returns true if any were released. */
bool helper_cache_release(struct helper_cache *c, struct keepers *keepers, const struct log *log,
			  uint64_t now);

/* Begin to evict so many bytes.  The eviction runs while c->goal is not 0. */
void helper_cache_begin(struct helper_cache *c, uint64_t bytes);

/* Evict some blocks.  It writes no journal entry.  Returns ERR_NOMEM or ERR_IO. */
enum err helper_cache_work(struct helper_cache *c, struct receipts *receipts,
			   struct step *s) MUST_USE;

#endif
