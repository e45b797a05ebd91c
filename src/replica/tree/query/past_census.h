/* SPDX-License-Identifier: MIT */
/*
 * past_census.h - count what the history has besides the current files
 *
 * Unlike changes.h, this reads the history itself and does not walk the tree.  It also counts the
 * temporary files of a save, because a member can read those too.
 */
#ifndef PEERFS_PAST_CENSUS_H
#define PEERFS_PAST_CENSUS_H

#include "replica/tree/view/view.h"

#define PAST_CENSUS_EXAMPLES 3

enum past_kind { PAST_KIND_DELETED, PAST_KIND_VERSION, PAST_KIND_NAME, PAST_KINDS };

struct past_example {
	int64_t ended_ms;
	char name[NAME_BYTES_MAX + 1]; /* "": unused */
};

struct past_census {
	struct past_tally {
		uint64_t count;
		struct past_example examples[PAST_CENSUS_EXAMPLES]; /* the latest first */
	} kinds[PAST_KINDS];
	bool has_held; /* there are also changes that have not been applied */
};

/* Count the whole folder, except the inside of its present git directories.  This yields. */
enum err past_census_take(struct view *v, struct past_census *ret) MUST_USE;

#endif
