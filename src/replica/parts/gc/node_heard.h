/* SPDX-License-Identifier: MIT */
/* node_heard.h - when anybody last heard from each member */
#ifndef PEERFS_NODE_HEARD_H
#define PEERFS_NODE_HEARD_H

#include "replica/parts/core/part.h"
#include "replica/retention/lifetime.h"

/* The last byte of the key of a STATE_CONTACT row.  CONTACT_KEEPER has no such byte. */
enum contact_row {
	CONTACT_KEEPER,
	CONTACT_DISTRUSTED = 'd',
	CONTACT_FULL = 'f',
	CONTACT_HEARD = 'h',
	CONTACT_LATE = 'l',
	CONTACT_OBEYS_NOTICES = 'n',
	CONTACT_REPLACED = 'r',
	CONTACT_STORE = 's',
	CONTACT_TAKEN = 't',
	CONTACT_YIELDED = 'y'
};

/* Read or write a number about a device.  It is not journaled, and 0 means that there is no row. */
int64_t node_heard_get_row(struct node *n, const struct device_id *device, enum contact_row row);
void node_heard_set_row(struct node *n, const struct device_id *device, enum contact_row row,
			int64_t value);

/* Return true if a member has a session with this device.  It is also reachable through a member
 * that forwards. */
bool node_heard_is_connected(const struct node *n, const struct device_id *device);
bool node_heard_is_reachable(struct node *n, const struct device_id *device);

/* Return the time of the last known contact with a member.  It may be two days too early. */
int64_t node_heard_ms(struct node *n, const struct device_id *device);

/* The same, but if no contact is known, as for a device that was removed before this one joined,
 * take the time of its last record.  A time after limit_ms comes from a wrong clock. */
int64_t node_heard_last_ms(struct node *n, const struct device_id *device, int64_t limit_ms);

/* Fill in l->members if a member is absent.  acked is what this device acknowledges.  Without
 * memory the list stays empty, so versions wait for all members. */
void node_heard_list_members(struct node *n, const struct vector *acked, struct lifetime *l);

void node_heard_on_message(struct node *n, const struct wire_about *m); /* WIRE_HEARD */

extern const struct part node_heard_part;

#endif
