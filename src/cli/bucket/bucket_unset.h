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
#include <stdbool.h>

/* Run the command. */
enum exits bucket_unset(const char *folder);

/* In the following, dir holds the folder's settings, and the caller has bucket_programs_lock(). */

/* Return true if the marker exists. */
bool bucket_unset_is_pending(const char *dir);

/* Remove the marker. */
void bucket_unset_cancel(const char *dir);

/* Call bucket_unset_erase() if the daemon no longer uses the bucket.  Returns true if that worked.
 */
bool bucket_unset_try_finish(const char *folder, const char *dir);

/* Delete the credentials, stop peerfs-s3 and remove dir.  Errors are reported. */
enum exits bucket_unset_erase(const char *dir);

#endif
