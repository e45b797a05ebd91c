/* SPDX-License-Identifier: MIT */
/* shortage.h - find a file with too few copies, for "peerfs wait --copies" */
#ifndef PEERFS_SHORTAGE_H
#define PEERFS_SHORTAGE_H

#include "folder/host.h"
#include "os/paths.h"
#include "replica/parts/copies/grade.h"

struct shortage_query {
	struct host *host;
	uint32_t copies;
	enum grade_demand demand;
	const struct grade_silent *silent; /* or NULL */
};

struct shortage {
	bool is_found;
	uint32_t assigned; /* the keepers of that file */
	char path[PATHS_ENTRY_MAX]; /* of that file, below the directory that was searched */
};

/* Return true if enough sound keepers have every file of the folder.  *ret gets the state of the
 * keepers from the same instant.  Call this and the next function without the lock. */
bool shortage_is_ruled_out(const struct shortage_query *query, struct node_keeping *ret);

/*
 * Search a file, or the files below a directory.  The search begins at result->path, which may be
 * any text.  That affects only the cost, and which of several files is found.
 */
enum err shortage_find(const struct shortage_query *query, const struct shown *top,
		       struct shortage *result) MUST_USE;

#endif
