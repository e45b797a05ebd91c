/* SPDX-License-Identifier: MIT */
/* node_contact.h - which keepers can be reached, and which have been silent for too long */
#ifndef PEERFS_NODE_CONTACT_H
#define PEERFS_NODE_CONTACT_H

#include "replica/step/event.h"

struct node;

struct node_contact { /* a zeroed struct is valid */
	uint64_t step_usec, slept_usec; /* of the previous step */
	uint64_t doubt_usec; /* until then, sessions from before a suspend may be dead; or 0 */
	uint64_t dial_usec; /* when to look for keepers that are due to be dialled */
	int64_t dated_ms; /* when the times of contact were last updated */
	bool has_changed; /* the state of a keeper, in this step */
};

/* Set the state of every keeper.  Call it after keepers_read(). */
void node_contact_load(struct node *n);

/* Call these before and after the handler of each event.  The second returns true if the state of
 * a keeper has changed. */
void node_contact_begin_step(struct node *n, const struct event *ev);
bool node_contact_end_step(struct node *n, const struct event *ev);
uint64_t node_contact_deadline(const struct node *n);

/* Ask for sessions with the keepers that cannot be reached. */
void node_contact_dial(struct node *n);

#endif
