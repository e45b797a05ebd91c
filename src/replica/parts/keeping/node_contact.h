/* SPDX-License-Identifier: MIT */
/* node_contact.h - which keepers can be reached, and which have been silent for too long */
#ifndef PEERFS_NODE_CONTACT_H
#define PEERFS_NODE_CONTACT_H

#include "replica/parts/core/part.h"
#include "replica/step/event.h"

/* Set the state of every keeper.  Call it after keepers_read(). */
void node_contact_load(struct node *n);

/* Call this after the event's handler.  It returns true if the state of a keeper has changed. */
bool node_contact_end_step(struct node *n, const struct event *ev);

enum err node_contact_on_replaced(struct node *n, struct event *ev) MUST_USE; /* EV_REPLACED */
enum err node_contact_on_distrust(struct node *n, struct event *ev) MUST_USE; /* EV_DISTRUST */

/* Handle an EV_KEEP_MESSAGE with STORE_CHECK, STORE_STATE or HEARD. */
enum err node_contact_on_message(struct node *n, struct event *ev) MUST_USE;

/* Treat a keeper as unreachable until it passes a check of its store. */
void node_contact_set_overdue(struct node *n, const struct device_id *keeper);
/* Return true if all reachable keepers have answered.  One that is late becomes unreachable. */
bool node_contact_is_checked(const struct node *n);
enum err node_contact_on_check(struct node *n, struct event *ev) MUST_USE; /* EV_CHECK_KEEPERS */
/* Return true for a keeper that is unreachable or damaged, or has not passed since that event. */
bool node_contact_is_doubtful(const struct node *n, const struct device_id *device);
/* Count those keepers, except one.  Unless file is NULL, they must have promised it. */
uint32_t node_contact_doubts(struct node *n, const struct device_id *except,
			     const struct inode_id *file);

/* Ask for sessions with the keepers that cannot be reached. */
void node_contact_dial(struct node *n);

extern const struct part node_contact_part;

#endif
