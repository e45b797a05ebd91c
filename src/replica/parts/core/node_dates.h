/* SPDX-License-Identifier: MIT */
/* node_dates.h - whose access has ended on this device; members/access_date.h has the rules */
#ifndef PEERFS_NODE_DATES_H
#define PEERFS_NODE_DATES_H

#include "replica/members/access_date.h"
#include "replica/parts/core/part.h"

/* Return the date of a member, or ACCESS_DATE_NEVER. */
int64_t node_dates_until(const struct node *n, const struct device_id *device);

/* Judge a member's access at the time of the latest step. */
enum access_state node_dates_state(const struct node *n, const struct device_id *device);

static inline bool node_dates_has_ended(const struct node *n, const struct device_id *device)
{
	return node_dates_state(n, device) == ACCESS_ENDED;
}

/* Return true if the time of the running step has ended or restored any member's access. */
bool node_dates_has_changed(const struct node *n);

/* Note that a member says that this device's access has ended.  NULL: one has accepted it. */
void node_dates_set_refuser(struct node *n, const struct device_id *device);

/* Return that member, or NULL.  This device may not know the date, which was set in its absence. */
const struct device_id *node_dates_refuser(const struct node *n);

extern const struct part node_dates_part;

#endif
