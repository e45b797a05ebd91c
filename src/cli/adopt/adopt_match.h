/* SPDX-License-Identifier: MIT */
/* adopt_match.h - compare an original with the entries that have had its path in the folder */
#ifndef ADOPT_MATCH_H
#define ADOPT_MATCH_H

#include "cli/adopt/adopt_job.h"
#include "cli/adopt/adopt_walk.h"

enum adopt_match {
	ADOPT_MATCH_NONE,
	ADOPT_MATCH_CURRENT, /* the folder has an equal entry at the path */
	ADOPT_MATCH_FORMER, /* an equal entry had the path, and was replaced, moved or removed */
};

/*
 * Find an entry that equals an original.  A version of a file counts only if all its bytes could be
 * read just now, so any failure gives ADOPT_MATCH_NONE.  Directories are equal whatever is in them.
 *
 * The current version is not read unless reads_current is set.
 */
enum adopt_match adopt_match(struct adopt_job *job, const struct adopt_entry *e,
			     bool reads_current);

#endif
