/* SPDX-License-Identifier: MIT */
/* bucket_set.h - "bucket set" */
#ifndef BUCKET_SET_H
#define BUCKET_SET_H

#include "bucket/s3_settings.h"
#include "config/exits.h"

/* Give a folder a bucket, or renew the credentials for its bucket.  After a failure the folder has
 * the settings that it had before.  The result and all errors are printed. */
enum exits bucket_set(const char *folder, const struct s3_options *options, bool take_over);

/* Do the same with settings that the caller has gathered and tested.  Only errors and warnings are
 * printed. */
enum exits bucket_set_attach(const char *folder, const struct s3_settings *settings,
			     bool take_over);

#endif
