/* SPDX-License-Identifier: MIT */
/* node_owner.h - make, use and trust an owner key */
#ifndef PEERFS_NODE_OWNER_H
#define PEERFS_NODE_OWNER_H

#include "replica/members/roster_owner.h"
#include "replica/node.h"

struct owner_request { /* of EV_OWNER */
	enum owner_action action;
	/* OWNER_TRUST reads under, OWNER_RECOVER members, and the others key and appointment. */
	struct owner_record record;
	bool is_done; /* result: if it is false after a success, repeat the event */
};

/* Handle EV_OWNER.  The errors are those of the functions that write in roster_owner.h. */
enum err node_owner_on_request(struct node *n, struct event *ev) MUST_USE;

/* If this device trusts a new owner key, record and announce that. */
enum err node_owner_state_pin(struct node *n) MUST_USE;

/* Return true if a device is connected, and has reported the same roster as this one.  NULL stands
 * for any device. */
bool node_owner_is_in_step(struct node *n, const struct device_id *device);

#endif
