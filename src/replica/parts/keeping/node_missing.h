/* SPDX-License-Identifier: MIT */
/* node_missing.h - the pinned and kept files that are not on this device */
#ifndef NODE_MISSING_H
#define NODE_MISSING_H

#include "base/ids.h"

struct node;

struct node_missing { /* without the working set and old versions */
	uint64_t requested; /* files whose blocks are awaited; more may follow them */
	uint64_t unavailable; /* files that no connected device had at the last attempt */
	uint64_t postponed; /* files that wait for an unmetered connection */
	bool is_searching; /* further files may be missing */
	bool lacks_space;
};

/* Describe the downloads.  This examines no file. */
struct node_missing node_missing_get(struct node *n);

/* Return true if every pinned and kept file is known to be here. */
bool node_missing_is_none(const struct node_missing *m);

/* List up to max pinned files that are unavailable or requested, and return their number. */
uint32_t node_missing_list_pinned(struct node *n, struct inode_id *ret, uint32_t max);

#endif
