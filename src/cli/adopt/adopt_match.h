/* SPDX-License-Identifier: MIT */
/* adopt_match.h - compare an original with the entries that have had its path in the folder */
#ifndef ADOPT_MATCH_H
#define ADOPT_MATCH_H

#include "cli/adopt/adopt_job.h"
#include "cli/adopt/adopt_verdict.h"
#include "cli/adopt/adopt_walk.h"
#include <limits.h>

struct adopt_match {
	enum adopt_fate fate;
	char moved_to[PATH_MAX]; /* FATE_MOVED: the path from the folder's root, or "" */
};

/*
 * Find an entry that equals an original.  Any failure gives FATE_UNKNOWN.
 *
 * Files are compared by the hashes of their chunks, which downloads no contents.  But the user is
 * told to delete what is left of a restored backup, so there a version counts only if all its bytes
 * could be read just now.  The current version is skipped unless compares_current is set.
 *
 * A directory has moved even if another one has its name now.  moved_to is then "".
 */
void adopt_match(struct adopt_job *job, const struct adopt_entry *e, bool compares_current,
		 struct adopt_match *ret);

#endif
