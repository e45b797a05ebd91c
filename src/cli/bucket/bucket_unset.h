/* SPDX-License-Identifier: MIT */
/*
 * bucket_unset.h - "bucket unset"
 *
 * The daemon brings the contents back.  Afterwards the settings must be deleted, even if the
 * command has been interrupted, so a marker beside them tells the supervisor to do that.
 */
#ifndef BUCKET_UNSET_H
#define BUCKET_UNSET_H

#include "config/exits.h"

/* Run the command. */
enum exits bucket_unset(const char *folder);

/* In the following, dir holds the folder's settings, and the caller has companions_lock(). */

/* Remove the marker. */
void bucket_unset_cancel(const char *dir);

/* If the marker exists and the daemon no longer uses the bucket, call bucket_unset_erase().
 * Returns true if the marker remains. */
bool bucket_unset_continue(const char *folder, const char *dir);

/* Delete the credentials, stop peerfs-s3 and remove dir.  Errors are reported. */
enum exits bucket_unset_erase(const char *dir);

#endif
