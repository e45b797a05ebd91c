/* SPDX-License-Identifier: MIT */
/*
 * check.h - the result of one check
 *
 * Each check_*.c file has functions that fill in a result.  They run in a child process, so they
 * may block.  They must change nothing on disk, and contact no other computer.  Only
 * check_dht() has DHT nodes contacted, and only with the user's consent.
 */
#ifndef CHECK_H
#define CHECK_H

#include "cli/doctor/inputs.h"
#include "cli/status/problem.h"

struct check {
	const struct inputs *inputs;
	json_t *folder; /* one of inputs->folders, or NULL for a check of the device */
	json_t *problems; /* see problem.h */
	json_t *text; /* what was found to be in order, or NULL */
	bool skipped;
};

/* Say what is in order.  The text is left out if the check also finds an error or a warning. */
void check_ok(struct check *c, const char *format, ...) OUTPUT_PRINTF(2, 3);

/* Say why the check does not apply. */
void check_skip(struct check *c, const char *text);

/* Return the number of errors and warnings in a list of problems. */
size_t check_count_failures(const json_t *problems);

/* Return the result as a new JSON object, as peerfs-json(5) describes it, and release its parts. */
json_t *check_finish(struct check *c, const char *id);

/* Print the text of such an object, without its problems. */
void check_print(const json_t *result);

#endif
