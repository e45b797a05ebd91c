/* SPDX-License-Identifier: MIT */
/* stranded.h - the files that may be lost when a member is removed */
#ifndef PEERFS_STRANDED_H
#define PEERFS_STRANDED_H

#include "folder/host.h"
#include <jansson.h>

/*
 * Count the files that are not completely on this device, and that no keeper except `leaving` has
 * confirmed.  A file that cannot be examined counts too.  Call it without the lock.  The errors are
 * those of tour().  Except in a report, a keeper that replaces `leaving` must pass a check.
 *
 * Unless `paths` is NULL, up to SURVEY_LOST_MAX of the files are put into that empty array.  Those
 * whose author has left come first, because any other file is probably still on its author's
 * device.  Such a report, like that of the next function, omits files that a keeper probably has.
 */
enum err stranded_count(struct host *h, const struct device_id *leaving, json_t *paths,
			uint64_t *ret) MUST_USE;

/*
 * Count as stranded_count() does, but stop when clock_usec() reaches the deadline.  The result is
 * then ERR_CANCELED.  After any error, *ret is the number of files found so far.
 */
enum err stranded_count_until(struct host *h, const struct device_id *leaving, uint64_t deadline,
			      uint64_t *ret) MUST_USE;

/* Check the keepers.  Count and start to fetch the files that no other checked keeper has. */
enum err stranded_fetch(struct host *h, const struct device_id *leaving, uint64_t *ret) MUST_USE;

#endif
