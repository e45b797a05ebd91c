/* SPDX-License-Identifier: MIT */
/* source_fetch.h - make sure of the contents that a restore is about to refer to */
#ifndef PEERFS_SOURCE_FETCH_H
#define PEERFS_SOURCE_FETCH_H

#include "folder/host.h"
#include "replica/plans/plan_actions.h"

/* Run a PLAN_FETCH of the list's source, and set list->contents.  file is the open version, and
 * limits is the wait for each block.  Returns ERR_UNREACHABLE if the blocks are needed here, and
 * cannot be fetched or stored.  Call it without the folder lock. */
enum err source_fetch(struct host *h, struct plan_actions *list, uint64_t file,
		      struct eventcount_limits limits) MUST_USE;

/* Return a sentence for the message about an old version that could not be fetched, with a leading
 * space.  It is empty unless a keeper is reachable.  Call it without the folder lock. */
const char *source_fetch_thinning_hint(struct host *h);

#endif
