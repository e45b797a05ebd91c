/* SPDX-License-Identifier: MIT */
/*
 * packs.h - append-only files of sealed pieces
 *
 * Part of store/files, whose header has the contract.  Pack numbers begin at 1.
 */
#ifndef PACKS_H
#define PACKS_H

#include "codec/store.h"
#include "store/offload.h"
#include "store/usage.h"
#include <stdatomic.h>

struct packs;
/* dirfd: the folder of packs; kept open, and closed by packs_close().  look: they are read and
 * never written. */
enum err packs_open(int dirfd, uint32_t pack_bytes, bool look, atomic_bool *broken,
		    struct packs **ret) MUST_USE;
void packs_close(struct packs *p); /* accepts NULL */
enum err packs_write(struct packs *p, uint8_t kind, const struct hash *name, struct bytes sealed,
		     uint64_t *addr) MUST_USE;
/* A block of a remote pack is read whole, with the errors of offload_read(). */
enum err packs_read(struct packs *p, uint64_t addr, void *to, size_t len) MUST_USE;
/* The same, but read a local block from the disk and not from the page cache.  Both return
 * ERR_DAMAGED for bytes that are missing or unreadable. */
enum err packs_read_disk(struct packs *p, uint64_t addr, void *to, size_t len) MUST_USE;
/* Call pagecache_redo() for the bytes from an address on, before the first write. */
enum err packs_redo_writes(struct packs *p, uint64_t from) MUST_USE;
enum err packs_sync(struct packs *p) MUST_USE;
enum err packs_walk(struct packs *p, uint64_t from,
		    enum err (*show)(void *arg, uint64_t addr, const struct pack_head *h),
		    void *arg, uint64_t *end) MUST_USE;
struct pack_watch { /* on_piece() receives the stored size of each good piece */
	void (*on_piece)(void *arg, uint64_t bytes);
	void *arg;
};
/* watch may be NULL. */
enum err packs_verify(struct packs *p, const struct pack_watch *watch, uint64_t *sound,
		      uint64_t *damaged) MUST_USE;
struct pack_piece {
	uint64_t addr;
	uint32_t len;
	struct hash name;
};
int packs_compare(const void *a, const void *b); /* by address, for qsort() */
/* Replace blocks by voids and, where possible, by holes.  The array is sorted and changed.  A block
 * that is not at its address is left alone.  A later walk begins at 0, or at or after walked.  One
 * thread at a time.  ERR_IO, ERR_NOSPC. */
enum err packs_free(struct packs *p, struct pack_piece *at, size_t count, uint64_t walked) MUST_USE;
/* Write the header of a void that is at offset at of its pack, and is followed by len bytes. */
void packs_encode_void(uint8_t head[PACK_HEAD], uint64_t at, uint32_t len);
uint64_t packs_bytes(struct packs *p); /* allocated on the disk, with cached copies */
struct usage *packs_usage(struct packs *p);
struct offload *packs_offload(struct packs *p);

/* Return whether the block's header is still at its address.  If that is true after a read of the
 * block, the block was not freed before or during the read. */
bool packs_has(struct packs *p, const struct pack_piece *piece);

/* ---- the record of the packs' size: store/size_record.h ---- */

/* Check the record in this directory, and keep it current.  Call it right after packs_open(). */
void packs_open_record(struct packs *p, int store);
/* Return false if packs may have been lost before the start, and the index must be scanned. */
bool packs_are_trusted(struct packs *p);
/* Declare that the committed index refers to no lost pack, and record the present size. */
void packs_trust(struct packs *p);
/* Demand a scan, also of later starts, because the index may not belong to these packs. */
void packs_distrust(struct packs *p);

/* ---- for store/reclaim, store/rewrite and store/remote ---- */

uint32_t packs_last(struct packs *p); /* the pack that is being written; 0: none yet */
enum err packs_roll(struct packs *p) MUST_USE; /* end that pack, and begin an empty one */
/* The same, but leave out count numbers, from *first on, for remote packs. */
enum err packs_skip(struct packs *p, uint32_t count, uint32_t *first) MUST_USE;
/* From now on, end a pack before it exceeds bytes.  0 restores the size of packs_open(). */
void packs_limit(struct packs *p, uint32_t bytes);
bool packs_can_punch(const struct packs *p); /* true until the file system has refused a hole */
/* From now on, end each pack when it is a small part of all packs, and has min_bytes. */
void packs_keep_small(struct packs *p, uint64_t min_bytes);
/* Fill the last pack to its full size, whatever the limits, because no other can be created. */
void packs_keep_last(struct packs *p);

/* The next five take any pack except the last. */
/* Show each block that matches its hash.  *damaged: the bytes that are neither that nor a void. */
enum err packs_walk_one(struct packs *p, uint32_t no,
			enum err (*show)(void *arg, uint64_t addr, const struct pack_head *h),
			void *arg, uint64_t *damaged) MUST_USE;
/* The same without reading the blocks. */
enum err packs_list_one(struct packs *p, uint32_t no,
			enum err (*show)(void *arg, uint64_t addr, const struct pack_head *h),
			void *arg, uint64_t *damaged) MUST_USE;
/* Make all bytes of a local pack unreadable except the given blocks, which ascend.  No walk may
 * begin inside the pack any more.  ERR_IO, ERR_NOSPC. */
enum err packs_wipe(struct packs *p, uint32_t no, const struct pack_piece *keep,
		    size_t count) MUST_USE;
enum err packs_truncate(struct packs *p, uint64_t end) MUST_USE; /* end is an address */
enum err packs_remove(struct packs *p, uint32_t no) MUST_USE;

#endif
