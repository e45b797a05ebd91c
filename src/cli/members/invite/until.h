/* SPDX-License-Identifier: MIT */
/* until.h - "peerfs until", and the option --until of "invite".  Errors are reported. */
#ifndef PEERFS_UNTIL_H
#define PEERFS_UNTIL_H

#include "config/exits.h"
#include <jansson.h>
#include <stdint.h>

/* Parse a date that is to come.  The result is 0 for "never", and if text is NULL. */
enum exits until_parse(const char *text, int64_t *ret_ms);

/* Set the date of a device.  folder may be NULL. */
enum exits until_set(const char *device, const char *date, const char *folder);

/* Refuse a typed duration that would end before current_ms, which may be 0. */
enum exits until_check_extension(const char *device, const char *date, const char *folder,
				 int64_t current_ms);

/* Say on standard error when the access to an array of folder names is going to end, and who would
 * serve the device after that.  It does nothing if until_ms is 0. */
void until_announce(const json_t *folders, int64_t until_ms);

#endif
