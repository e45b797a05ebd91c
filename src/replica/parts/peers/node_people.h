/* SPDX-License-Identifier: MIT */
/* node_people.h - this device's records of invitations and labels */
#ifndef PEERFS_NODE_PEOPLE_H
#define PEERFS_NODE_PEOPLE_H

#include "replica/members/roster_people.h"
#include "replica/parts/core/part.h"

/* Return the folder's invitations and labels, valid until the roster grows; NULL without memory. */
struct people *node_people_get(struct node *n);

/* Return the roster that they come from. */
struct roster *node_people_roster(const struct node *n);

struct node_people_admin {
	const struct roster_member *member;
	bool is_connected;
};
/* Get the next admin, except this device and recovery keys.  *cursor starts at 0. */
bool node_people_next_admin(struct node *n, uint32_t *cursor, struct node_people_admin *ret);

struct node_people_offer {
	struct people_record terms;
	uint8_t secret[KEY_LEN];
};
/* Get the next offer that this device has made, and that is still open.  *cursor starts at 0. */
bool node_people_next_offer(struct node *n, int64_t wall_ms, uint32_t *cursor,
			    struct node_people_offer *ret);

/* Call admit_list_open() if this device is an admin. */
void node_people_list_invitations(struct node *n, int64_t wall_ms, struct wr *list);

/* Handle EV_INVITE.  Returns ERR_REFUSED unless this device is an admin, ERR_FULL or ERR_NOMEM. */
enum err node_people_on_invite(struct node *n, struct event *ev) MUST_USE;

extern const struct part node_people_part;

#endif
