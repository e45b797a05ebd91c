/* SPDX-License-Identifier: MIT */
/* log_clocks.h - the timestamp up to which this replica has the changes of each device */
#ifndef PEERFS_LOG_CLOCKS_H
#define PEERFS_LOG_CLOCKS_H

#include "replica/node.h"

struct log_clock {
	struct device_id device;
	uint64_t t;
};

/* Get the next clock, or return false.  *cursor starts as 0.  A device can have several clocks, of
 * which the highest counts.  This device's own changes count before they are in a bundle. */
bool log_clocks_next(struct node *n, uint32_t *cursor, struct log_clock *ret);

#endif
