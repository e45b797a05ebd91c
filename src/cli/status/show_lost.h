/* SPDX-License-Identifier: MIT */
/* show_lost.h - advice about files that were lost with a device */
#ifndef SHOW_LOST_H
#define SHOW_LOST_H

#include <jansson.h>
#include <stdint.h>

/* The format of the error of "fsck" and "scrub" for MISSING_UNEXPLAINED.  It takes "N files lack",
 * and a command must follow it. */
#define SHOW_LOST_UNEXPLAINED                                                                      \
	"%s contents, and no other computer is left. The store cannot tell whether they never "    \
	"arrived, were evicted, or vanished from its disk. For advice, run: "

/* In these functions, answer is an object that may have "last_deletions". */

/* Return a new string with the last deletions of the removed authors, in sentences.  It is empty
 * if they have deleted nothing. */
json_t *show_lost_describe_deletions(const json_t *answer);

/* Return false if the daemon has found that "restore --unreadable" would change nothing. */
bool show_lost_may_restore(const json_t *answer);

/*
 * Return a new string that names the count files of a folder's "safety" which no member may have,
 * and says what to do about them.  Returns NULL if none is named.
 */
json_t *show_lost_describe(const json_t *safety, uint64_t count);

/* Add the commands that bring deleted originals back, and that list all last changes. */
void show_lost_offer_fixes(json_t *problem, const json_t *answer);

/* Print the same commands, each on a line. */
void show_lost_print_fixes(const json_t *answer, const char *indent);

/* Name the files that only a member had which has just been removed from a folder, and advise. */
void show_lost_print_stranded(const json_t *folder);

#endif
