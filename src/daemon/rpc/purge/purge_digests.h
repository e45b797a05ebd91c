/* SPDX-License-Identifier: MIT */
/*
 * purge_digests.h - identify the guests' work among the versions that a purge erases
 *
 * A guest's folder has its own key and its own ids.  Only the contents can therefore show that one
 * of his versions has crossed to the original.
 */
#ifndef PEERFS_PURGE_DIGESTS_H
#define PEERFS_PURGE_DIGESTS_H

#include "daemon/folders.h"
#include "replica/retention/purge_plan.h"
#include <jansson.h>

enum purge_digests_of {
	PURGE_DIGESTS_OF_GUESTS, /* in the original: the versions that were stored for somebody */
	PURGE_DIGESTS_OF_OTHERS, /* in a guest's folder: the versions of the other devices */
};

struct purge_digests { /* a zeroed struct is empty */
	struct map *versions;
};

/* Remember a version that the plan erases.  It may be added twice.  Returns ERR_NOMEM. */
enum err purge_digests_add(struct purge_digests *digests, struct inode_id file,
			   const struct head *version) MUST_USE;
void purge_digests_fini(struct purge_digests *digests);

/* Read the chosen versions, and return a new object whose keys are their digests.  Returns NULL if
 * one of them cannot be read, or if there are too many.  Call it without the folder lock. */
json_t *purge_digests_compute(const struct purge_digests *digests, struct daemon *d,
			      struct folder *f, enum purge_digests_of choice);

#endif
