/* SPDX-License-Identifier: MIT */
/*
 * guest_delay.h - measure which changes of a folder an exchange has not dealt with
 *
 * A *position* is a JSON object that gives a timestamp for each device.  The exchange reports the
 * position up to which every change has crossed, is held back or is stuck.  Each daemon searches
 * its own history for later changes, so the result is right while the exchange hangs or is off.
 */
#ifndef PEERFS_GUEST_DELAY_H
#define PEERFS_GUEST_DELAY_H

#include "daemon/folders.h"
#include <jansson.h>

struct guest_delay {
	uint64_t count; /* of the names that have such a change */
	int64_t since_ms; /* the time of the oldest change, or 0 */
	int64_t arrived_ms; /* when the first of them was on this device, or 0 */
};

struct guest_delay_query {
	struct folder *folder;
	const char *path; /* in the folder: a file, or a directory whose entries count */
	const json_t *position;
	const struct device_id *except; /* a device whose changes need not cross, or NULL */
};

/* Return a new position that covers all changes in the tree.  It needs the lock. */
json_t *guest_delay_position(struct node *n);

/* Remove a device from a position. */
void guest_delay_forget(json_t *position, const struct device_id *device);

/* Find the changes after a position.  Call it without the lock. */
enum err guest_delay_measure(const struct guest_delay_query *query,
			     struct guest_delay *ret) MUST_USE;

#endif
