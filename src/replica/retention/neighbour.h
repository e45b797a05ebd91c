/* SPDX-License-Identifier: MIT */
/*
 * neighbour.h - which unused files are fetched because a file beside them was opened
 *
 * A calendar, a mail reader or an accounting program reads every file of its directory, and gives a
 * wrong answer offline if a new one is missing.  These functions only decide; working_set.c stores
 * the facts.  A wrong guess costs a small download or a late file.
 */
#ifndef NEIGHBOUR_H
#define NEIGHBOUR_H

#include <stdint.h>

constexpr uint64_t NEIGHBOUR_FILE_BYTES = 1 << 20; /* a larger file is opened by its name */
constexpr uint64_t NEIGHBOUR_DAILY_BYTES = 20 << 20; /* for each directory */

enum neighbour_reason {
	NEIGHBOUR_FETCH,
	NEIGHBOUR_TOO_LARGE,
	NEIGHBOUR_OLDER_THAN_USE,
	NEIGHBOUR_EVICTED,
	NEIGHBOUR_NO_SPACE,
	NEIGHBOUR_OVER_BUDGET,
};

struct neighbour_facts { /* about a file in a used directory that lacks contents */
	uint64_t size, missing; /* bytes */
	int64_t changed_ms;
	int64_t used_since_ms; /* the first recent open in its directory */
	bool is_evicted; /* by the user, or this version was here before */
	bool fits; /* without an eviction */
	bool is_charged; /* an earlier decision has counted this version */
	uint64_t charged_today; /* bytes, for its directory */
};

enum neighbour_reason neighbour_judge(const struct neighbour_facts *f);

/*
 * A backup or a search opens files in many directories without a pause, and may start a process for
 * each file.  Only the first directories of such a run count as used.
 */
constexpr uint32_t NEIGHBOUR_RUN_DIRECTORIES = 32;
constexpr uint64_t NEIGHBOUR_PAUSE_USEC = 60'000'000;

struct neighbour_run { /* zeroed at first */
	uint32_t directories;
	uint64_t last_usec;
};

/* Record an open in a directory that has no use of this hour.  Returns true if it counts. */
bool neighbour_run_admit(struct neighbour_run *run, uint64_t now_usec);

#endif
