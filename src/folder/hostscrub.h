/* SPDX-License-Identifier: MIT */
/* hostscrub.h - what a scrub reads: the journal, the small files, and the blocks in disk order */
#ifndef HOSTSCRUB_H
#define HOSTSCRUB_H

#include "folder/host.h"

#define HOSTSCRUB_BLOCKS 256

/*
 * List the next blocks after s->after, up to HOSTSCRUB_BLOCKS and about so many bytes, and advance
 * that position.  *count is 0 at the end.  The first call of a scrub also verifies the other files,
 * and records the result for aside_state().  Call it without the lock.
 */
enum err hostscrub_next(struct host *h, struct host_scrub *s, uint64_t bytes,
			struct pack_piece *ret, size_t *count) MUST_USE;

#endif
