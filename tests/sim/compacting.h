/* SPDX-License-Identifier: MIT */
/* compacting.h - compaction of a simulated journal */
#ifndef COMPACTING_H
#define COMPACTING_H

#include "world.h"

/* Compact a part of the journal now and then.  Call it just before the index commits. */
void compacting_run(struct simnode *n);
/* Like simdisk_frame(), but return what is left of the compacted part first. */
bool compacting_next(const struct simdisk *d, size_t *at, uint64_t *payload_at,
		     struct bytes *payload);

#endif
