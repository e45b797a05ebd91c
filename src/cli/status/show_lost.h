/* SPDX-License-Identifier: MIT */
/* show_lost.h - advice about files that were lost with a device */
#ifndef SHOW_LOST_H
#define SHOW_LOST_H

#include <jansson.h>
#include <stdint.h>

/* In these functions, answer is an object that may have "last_deletions". */

/* Return a new string with the last deletions of the removed authors, in sentences.  It is empty
 * if they have deleted nothing. */
json_t *show_lost_describe_deletions(const json_t *answer);

/*
 * Return a new string that names files which no member may have, and says what to do about them.
 * paths lists the first of count files.  Returns NULL if it is empty, as from an older daemon.
 */
json_t *show_lost_describe(const json_t *answer, const json_t *paths, uint64_t count);

/* Add the commands that bring deleted originals back, and that list all last changes. */
void show_lost_offer_fixes(json_t *problem, const json_t *answer);

/* Print the same commands, each on a line. */
void show_lost_print_fixes(const json_t *answer, const char *indent);

#endif
