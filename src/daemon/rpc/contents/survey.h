/* SPDX-License-Identifier: MIT */
/* survey.h - the files below a path, added up: how much is here, and how many keepers have them */
#ifndef SURVEY_H
#define SURVEY_H

#include "folder/tour.h"
#include "replica/parts/copies/tally.h"
#include <jansson.h>

#define SURVEY_PATHS_MAX 100 /* of damaged files, and of unexplained ones */
#define SURVEY_LOST_MAX 10 /* listed files that no member may have */

struct survey_files {
	uint64_t count;
	json_t *paths; /* owned; NULL: none */
};

struct survey { /* zeroed, except for the request */
	/* The request: */
	uint64_t until_usec; /* monotonic; 0: no limit */
	uint64_t files_max; /* stop after more files than this; 0: no limit */
	bool wants_only_totals; /* and in_bucket; the other results need more reads of each file */
	/* NULL, or a zeroed sum for each member.  It gets the evictable files that depend on that
	 * member although it has not passed the last silence_check_keepers().  Such a survey also
	 * waits a few seconds for the promises that are on their way. */
	struct tally_sum *unchecked;
	const struct node_member *members;
	uint32_t member_count;

	/* The result: */
	struct tally_totals totals;
	struct tally_sum in_bucket; /* stored by this device, but not on its disk; those bytes */
	/* The bytes here that cannot be evicted, by their first reason.  Held files lack copies. */
	struct tally_sum kept, pinned, held, open;
	struct tally_sum pinned_absent; /* the bytes of pinned files that are not here yet */
	struct tally_sum deferred; /* the bytes here whose eviction waits for a keeper */
	bool is_unverified; /* node_evict_lacked_copies() */
	struct survey_files damaged;
	struct survey_files unexplained; /* incomplete with MISSING_UNEXPLAINED, and not damaged */
};
/* from: an entry that is shown.  Errors of tally_next(). */
enum err survey(struct host *h, const struct shown *from, struct survey *s) MUST_USE;
json_t *survey_json(struct survey *take_s);
void survey_fini(struct survey *s); /* instead of survey_json() */

/* Return the bytes that are on this device's own disk. */
uint64_t survey_local(const struct survey *s);

/* Return the classes of files that no other keeper has. */
json_t *survey_unkept_json(const struct tally_totals *totals);

/* Return an object with "files" and "bytes". */
json_t *survey_sum_json(struct tally_sum sum);

#endif
