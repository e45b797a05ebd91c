/* SPDX-License-Identifier: MIT */
/*
 * version_diff.h - find the ranges in which one version may differ from another
 *
 * Only the manifests are compared, at equal offsets.  Whatever they do not prove equal counts as
 * different: a part whose manifest node is not here, and the rest after too many differences.
 */
#ifndef PEERFS_VERSION_DIFF_H
#define PEERFS_VERSION_DIFF_H

#include "replica/node.h"

constexpr uint32_t VERSION_DIFF_RANGES_MAX = 1024;

struct version_diff { /* The ranges are in order, not empty, and within the later version. */
	struct span ranges[VERSION_DIFF_RANGES_MAX];
	uint32_t count;
};

/* Compare two encoded manifests.  Returns ERR_MALFORMED if one is invalid. */
enum err version_diff_find(struct node *n, struct bytes earlier, struct bytes later,
			   struct version_diff *ret) MUST_USE;

#endif
