/* SPDX-License-Identifier: MIT */
/* bucket_progress.h - "bucket status" and "bucket wait" */
#ifndef BUCKET_PROGRESS_H
#define BUCKET_PROGRESS_H

#include "config/exits.h"
#include <jansson.h>
#include <stdint.h>

/* Ask the daemon about one folder, whether or not it has a bucket.  Errors are reported. */
enum exits bucket_progress_ask(const char *folder, json_t **ret);

/* Add the facts about a folder's bucket, if it has one, to a result as "bucket", and return them.
 */
const json_t *bucket_progress_add(json_t *result, const char *folder);

/* Warn about skipped objects, and return true if there are any.  bucket may be NULL. */
bool bucket_progress_warn_skipped(const json_t *bucket);

/* Warn about the unused data that the bucket still has after "gc" or "purge". */
void bucket_progress_warn_retained(const json_t *bucket);

/* Show the bucket of one folder, or those of all folders if folder is NULL. */
enum exits bucket_progress_show(const char *folder);

/*
 * Wait until a folder's transfers have ended: the uploads, or the downloads of "bucket unset".
 * Fails with EXIT_FALSE if they cannot end without the user, and with EXIT_TIME once clock_usec()
 * passes deadline_usec.  Errors are reported.
 */
enum exits bucket_progress_follow(const char *folder, uint64_t deadline_usec);

/* Run "bucket wait".  Each argument is NULL if it was not given. */
enum exits bucket_progress_wait(const char *folder, const char *timeout);

#endif
