/* SPDX-License-Identifier: MIT */
/* bucket_progress.h - "bucket status" and "bucket wait" */
#ifndef BUCKET_PROGRESS_H
#define BUCKET_PROGRESS_H

#include "config/exits.h"
#include <jansson.h>
#include <stdint.h>

/* Ask the daemon about one folder, whether or not it has a bucket.  Errors are reported. */
enum exits bucket_progress_ask(const char *folder, json_t **ret);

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
