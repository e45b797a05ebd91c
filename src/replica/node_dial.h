/* SPDX-License-Identifier: MIT */
/*
 * node_dial.h - which members the daemon dials, and sessions on demand for missing contents
 *
 * In a small folder these functions only tell the daemon to dial everybody.
 */
#ifndef PEERFS_NODE_DIAL_H
#define PEERFS_NODE_DIAL_H

#include "replica/neighbours.h"
#include "replica/transfer/fetch.h"

struct node;

struct node_dial {
	struct neighbours neighbours;
	uint64_t choose_usec; /* when to call neighbours_choose(); 0: never */
	uint64_t downloads_usec; /* when to look for the sources of failed downloads; 0: never */
	bool edit_failed; /* a draft lacks blocks of its base */
	uint64_t *reads; /* the tag of a parked read, for each block that awaits a session */
	uint32_t reads_count, reads_room;
	uint64_t reads_usec; /* when to retry them */
};

void node_dial_fini(struct node_dial *d);

/* Read the members from the roster, and return ACT_KEEP for each whose address matters. */
void node_dial_all(struct node *n);

/*
 * Report that no connected member has a block.  Returns true if the waiter is a read that now waits
 * for a new session; the caller must not fail it then.
 */
bool node_dial_on_unreachable(struct node *n, struct waiter waiter);

/* Ask for a session with a member, for a minute. */
void node_dial_request(struct node *n, const struct device_id *device);

/* Follow the step's sessions and reads, and do the work that is due. */
enum err node_dial_end_step(struct node *n, const struct event *ev) MUST_USE;

uint64_t node_dial_deadline(const struct node *n);

#endif
