/* SPDX-License-Identifier: MIT */
/*
 * packs.h - append-only files of sealed pieces
 *
 * Part of store/files, whose header has the contract.  Pack numbers begin at 1.
 */
#ifndef PACKS_H
#define PACKS_H

#include "codec/store.h"
#include <stdatomic.h>

struct packs;
/* dirfd: the folder of packs; kept open, and closed by packs_close().  look: they are read and
 * never written. */
enum err packs_open(int dirfd, uint32_t pack_bytes, bool look, atomic_bool *broken,
		    struct packs **ret) MUST_USE;
void packs_close(struct packs *p); /* accepts NULL */
enum err packs_write(struct packs *p, uint8_t kind, const struct hash *name, struct bytes sealed,
		     uint64_t *addr) MUST_USE;
enum err packs_read(struct packs *p, uint64_t addr, void *to, size_t len) MUST_USE;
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
enum err packs_free(struct packs *p, struct pack_piece *at, size_t count, uint64_t walked) MUST_USE;
uint64_t packs_bytes(struct packs *p);

#endif
