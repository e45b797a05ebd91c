/* SPDX-License-Identifier: MIT */
/*
 * cores.h - divide the computation on a batch of blocks among the free cores
 *
 * Any thread may call cores_run(), and several may do so at once.
 */
#ifndef PEERFS_CORES_H
#define PEERFS_CORES_H

#include "base/bytes.h"

constexpr unsigned CORES_MAX = 6; /* more would wait for the thread that reads and writes */
constexpr size_t CORES_SHARE_BLOCKS = 8; /* fewer would leave lanes of the hash empty */
constexpr size_t CORES_SHARE_BYTES = 256 << 10; /* less is not worth waking a thread */

/* Return the number of cores on which the calling thread may run, from 1 to CORES_MAX. */
unsigned cores_usable(void);

struct cores;
/* No thread starts before it is needed.  Returns NULL if there is no memory. */
struct cores *cores_new(unsigned count);
/* End the threads.  No call of cores_run() may be in progress.  Accepts NULL. */
void cores_free(struct cores *c);

/* Process the blocks [from, to) of a batch.  It may only compute: it must do no I/O, take no
 * folder's lock, and write only results that belong to those blocks. */
typedef void cores_work(void *arg, size_t from, size_t to);

/* Call work() on this thread and perhaps on others, so that each block is processed once, and
 * return when all calls have.  This cannot fail: without threads, the caller does all the work. */
void cores_run(struct cores *c, const struct bytes *blocks, size_t count, cores_work *work,
	       void *arg);

/* Divide blocks into shares with about the same number of bytes, at most one for each thread.
 * Returns the number of shares.  Share k ends before the block ret_ends[k]. */
unsigned cores_divide(const struct bytes *blocks, size_t count, unsigned threads,
		      size_t ret_ends[CORES_MAX]);

#endif
