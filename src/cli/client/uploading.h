/* SPDX-License-Identifier: MIT */
/* uploading.h - wait for the upload of contents that were written here, and name what is left */
#ifndef UPLOADING_H
#define UPLOADING_H

#include <jansson.h>
#include <stdint.h>

/*
 * Wait while uploads to a keeper or helper make progress, until clock_usec() passes the deadline.
 * path is absolute, or NULL for all folders.  Returns true if nothing is left, and otherwise
 * names the files in a warning.
 * period is NULL, or has the parameters "since_ms" and "until_ms" of the method "uploads".
 */
bool uploading_finish(const char *path, json_t *period, uint64_t deadline_usec);

/* Do the same for all folders, for the time that a stop of the daemon may take. */
void uploading_finish_before_stop(void);

#endif
