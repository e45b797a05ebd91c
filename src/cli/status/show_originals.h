/* SPDX-License-Identifier: MIT */
/* show_originals.h - name the originals that adoptions have left beside a folder */
#ifndef SHOW_ORIGINALS_H
#define SHOW_ORIGINALS_H

#include <jansson.h>

/* Return true if a folder is safe enough to do without its originals.  The folder must have its
 * verdict (summary.h). */
bool show_originals_may_go(const json_t *folder);

/* If a folder lacks space on a disk that has the "originals" of owner, make their removal the first
 * fix of that problem.  Both folders must have their verdicts and problems. */
void show_originals_offer(const json_t *folder, const json_t *owner);

/* Add a note for each item in a folder's "originals", and offer them as above for its own space. */
void show_originals_diagnose(json_t *folder);

/* Warn about each item of such a list, when this device has given up its full copy of a folder.
 * stays_safe says whether the folder is safe without any copy on this device. */
void show_originals_on_demand(const json_t *list, const char *folder, bool stays_safe);

/* Print the lines of "du" about the "originals" in its answer. */
void show_originals_usage(const json_t *answer);

#endif
