/* SPDX-License-Identifier: MIT */
/* s3_profile.h - the reader of AWS credentials and config files, and of our settings file */
#ifndef S3_PROFILE_H
#define S3_PROFILE_H

#include "base/bytes.h"

/* Return true if the text has the section [NAME] or [profile NAME]. */
bool s3_profile_exists(struct bytes text, const char *name);

/*
 * Return the last value of a key in that section, or an empty value.  key is in lower case, and may
 * be several alternatives that are separated by spaces.  A comment after the value is not removed.
 */
struct bytes s3_profile_get(struct bytes text, const char *name, const char *key);

/* Remove a comment, which starts with a blank and # or ;, from the end of a value. */
struct bytes s3_profile_without_comment(struct bytes value);

#endif
