/* SPDX-License-Identifier: MIT */
/*
 * offload.h - the local side of the packs that are in a bucket: their tables and cached copies
 *
 * A pack is *remote* if it has a table (store/tablefile.h).  Its blocks keep their addresses, and
 * its file, if there is one, is only a cache.  Nothing here makes a request.  Any thread may call
 * these functions.
 */
#ifndef OFFLOAD_H
#define OFFLOAD_H

#include "store/fdcache.h"
#include "store/tablefile.h"

/* Blocks that were downloaded and are still in memory.  read() is like offload_read(). */
struct offload_source {
	enum err (*read)(struct offload_source *s, uint64_t addr, void *to, size_t len);
};

struct offload;
/* Find the remote packs, after the pack files have been entered into usage.  The first three
 * arguments are borrowed.  With look, nothing is ever written. */
enum err offload_open(int dirfd, struct fdcache *readers, struct usage *usage, bool look,
		      struct offload **ret) MUST_USE;
void offload_close(struct offload *o); /* accepts NULL */

int offload_dirfd(const struct offload *o); /* for store/tablefile.h */
void offload_set_source(struct offload *o, struct offload_source *s);
bool offload_is_remote(struct offload *o, uint32_t no);

/* Read the table of a remote pack.  ERR_NOENT: it is not remote.  ERR_DAMAGED. */
enum err offload_table(struct offload *o, uint32_t no, struct tablefile *ret) MUST_USE;

/*
 * Read one whole block of a remote pack, and verify it.  ERR_AGAIN: it must be downloaded first.
 * ERR_DAMAGED, ERR_UNREACHABLE or ERR_TIMEDOUT: a download has just failed.
 */
enum err offload_read(struct offload *o, uint64_t addr, void *to, size_t len) MUST_USE;

/* The same from the cache alone.  Returns false if the block is not there. */
bool offload_read_cached(struct offload *o, uint64_t addr, void *to, size_t len);

/* Return true if the cache seems to have the block, without verifying it. */
bool offload_is_cached(struct offload *o, uint64_t addr, size_t len);

/* ---- the cache ---- */

/* Limit the cache and the local packs together to cache_size (0: no limit), and leave keep_free
 * bytes of the disk free. */
void offload_set_limits(struct offload *o, uint64_t cache_size, uint64_t keep_free);

/* A cached pack may be the last copy, so it is evicted only just after the bucket has answered.
 * Report the result of a request.  offload_cache() and offload_commit() imply a success. */
void offload_note_answer(struct offload *o, bool has_succeeded);
/* Return true if an eviction was refused since the last report. */
bool offload_awaits_answer(struct offload *o);

/* Evict the packs that were used longest ago until bytes more would be within the limits.  Returns
 * false if that is impossible. */
bool offload_make_room(struct offload *o, uint64_t bytes);

/* Return how many packs have become local again since the start. */
uint64_t offload_restores(struct offload *o);
/*
 * Cache a range of a remote pack, if it fits.  It must hold whole blocks with their headers.
 * restores is the result of offload_restores() before the download.  If that has changed, nothing
 * is cached, because the pack may have been uploaded again without blocks that a purge has erased.
 */
void offload_cache(struct offload *o, uint32_t no, uint32_t offset, struct bytes range,
		   uint64_t restores);

/* ---- moving packs ---- each is durable on success */

/* Make a pack remote, after tablefile_prepare() and the upload. */
enum err offload_commit(struct offload *o, const struct pack_table *t, uint32_t no) MUST_USE;

/* Add a remote pack for an object that another store has uploaded. */
enum err offload_adopt(struct offload *o, const struct pack_table *t, uint32_t no) MUST_USE;

/* Forget a remote pack that has no live blocks.  Its object becomes unused. */
enum err offload_retire(struct offload *o, uint32_t no) MUST_USE;

/* Make a remote pack local again, with these contents.  Its object becomes unused. */
enum err offload_restore(struct offload *o, uint32_t no, struct bytes contents) MUST_USE;

#endif
