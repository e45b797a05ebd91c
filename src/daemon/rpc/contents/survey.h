/* SPDX-License-Identifier: MIT */
/* survey.h - the files below a path, added up: how much is here, and how many keepers have them */
#ifndef SURVEY_H
#define SURVEY_H

#include "folder/tour.h"
#include <jansson.h>

#define SURVEY_PATHS_MAX 100 /* of damaged files */
#define SURVEY_LOST_MAX 10 /* listed files that no member may have */

struct survey_sum {
	uint64_t files, bytes;
};
/* Where the files are that no other keeper has confirmed; see replica/parts/keeping/node_copies.h.
 */
enum survey_unkept {
	UNKEPT_THIS_DEVICE_ONLY, /* here, and no other copy is known */
	UNKEPT_ALSO_ELSEWHERE, /* here and on another member */
	UNKEPT_UNKNOWN, /* here, and perhaps elsewhere */
	UNKEPT_KEPT_HERE, /* one of the last two, and this device is its keeper */
	UNKEPT_NOT_HERE, /* not all of it is here */
	UNKEPT_NO_HOLDER, /* the same, and its author is no longer a member */
	UNKEPT_CLASSES
};
struct survey { /* zeroed, but for what is asked */
	uint64_t until_usec; /* asked: monotonic; 0: however long it takes */
	uint64_t files_max; /* asked: stop after more files than this; 0: no limit */
	bool stops_below; /* asked: at the first file with fewer copies than the next */
	uint32_t enough;
	json_t *no_holder_paths; /* asked: a borrowed array for files of that class; or NULL */
	/* asked: members to compare with the files in "single", and a zeroed sum for each */
	const struct node_member *members;
	struct survey_sum *only_on;
	uint32_t member_count;
	bool checks_keepers; /* asked: only_on has the evictable files that need an unchecked one */
	bool whole; /* all files were looked at */
	uint32_t copies, keepers; /* the fewest of any file, as in struct node_holding */
	struct survey_sum all;
	struct survey_sum absent; /* not all here; the bytes that are not */
	struct survey_sum in_bucket; /* stored by this device, but not on its disk; those bytes */
	struct survey_sum
		only_here; /* some is here, and no keeper has promised it; the bytes here */
	struct survey_sum held; /* some is here and may not go, for too few have; likewise */
	struct survey_sum pinned, kept,
		open; /* likewise, for these reasons; each file counts once */
	struct survey_sum unkept[UNKEPT_CLASSES]; /* with their full sizes */
	struct survey_sum single; /* not all here, and on exactly one keeper; their full sizes */
	int64_t lacking_since_ms; /* the oldest ctime of a file with too few copies; 0: none */
	uint64_t damaged; /* files */
	json_t *damaged_paths; /* owned; NULL: none */
};
/* from: an entry that is shown.  Errors of tour(). */
enum err survey(struct host *h, const struct shown *from, struct survey *s) MUST_USE;
json_t *survey_json(struct survey *take_s);

/* Ask the reachable keepers to check their disks, and wait a while for their answers. */
enum err survey_check_keepers(struct host *h) MUST_USE;

/* Return the bytes that are on this device's own disk. */
uint64_t survey_local(const struct survey *s);

/* Return the classes of files that no other keeper has. */
json_t *survey_unkept_json(const struct survey *s);

/* List the keepers that have the only copy of files, each with "name", "files" and "bytes". */
json_t *survey_only_on_json(const struct survey *s);

#endif
