/* SPDX-License-Identifier: MIT */
/* adopt_report.h - count what an adoption has done, list its problems, and print the result */
#ifndef ADOPT_REPORT_H
#define ADOPT_REPORT_H

#include "base/map.h"
#include "cli/term/output.h"

enum adopt_problem {
	ADOPT_LEFT_OUT, /* not in the folder, or not as it is now; another run may succeed */
	ADOPT_MOUNT_POINT,
	ADOPT_INEXACT, /* copied without one of its attributes */
	ADOPT_KEPT, /* copied, but the original cannot be removed */
	ADOPT_KEPT_FOR_NOW, /* as ADOPT_KEPT, but another run may succeed */
	ADOPT_PROBLEM_KINDS,
};

/* Start with a struct in which only "source" is set. */
struct adopt_report {
	const char *source;
	uint64_t copied, bytes, present, renamed, removed, brought_back;
	uint64_t outdated,
		superseded; /* files left out; those of them that no current file equals */
	uint64_t problems[ADOPT_PROBLEM_KINDS];
	struct map *paths; /* that have a problem; the value is one byte, its kind */
	json_t *list, *differing, *whole;
	json_t *returned; /* the first files that were brought back outside those of whole */
	uint64_t more_returned; /* the number of the others */
	uint64_t conflicts; /* the renamed entries that have become conflicts */
};

/* List the problem of an entry, unless it has one already.  path is relative to the source. */
void adopt_report_problem(struct adopt_report *r, enum adopt_problem kind, const char *path,
			  const char *format, ...) OUTPUT_PRINTF(4, 5);

/* List an entry that was adopted as copy, because the folder has other contents at path.  newer is
 * "path", "copy", or "" if that is not known. */
void adopt_report_renamed(struct adopt_report *r, const char *path, const char *copy,
			  const char *newer);

/* List a moved or deleted directory that is added whole, in place of those below it. */
void adopt_report_whole(struct adopt_report *r, const char *path);

/* Count a file that was copied although the folder had deleted or moved it.  It is listed unless it
 * is below a directory that is added whole. */
void adopt_report_brought_back(struct adopt_report *r, const char *path);

bool adopt_report_has_problem(const struct adopt_report *r, const char *path);

/* Return true if an entry below a directory was left out.  dir is "" or ends with a slash. */
bool adopt_report_has_left_out(const struct adopt_report *r, struct bytes dir);

/* Return true if another run may get further. */
bool adopt_report_is_unfinished(const struct adopt_report *r);

/* Return true if everything was copied and, if that was wanted, removed. */
bool adopt_report_is_complete(const struct adopt_report *r);

/* Print the counts.  With --json, add an item to the list "adopted". */
void adopt_report_print(const struct adopt_report *r, const char *device, bool finished);

void adopt_report_free(struct adopt_report *r);

#endif
