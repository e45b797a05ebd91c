/* SPDX-License-Identifier: MIT */
/* node_roster.h - this device's keys, and the records that it adds to the roster */
#ifndef NODE_ROSTER_H
#define NODE_ROSTER_H

#include "replica/members/roster.h"
#include "replica/parts/core/part.h"

void node_refresh_keys(struct node *n);
bool node_roster_has_keys(const struct node *n);
/* Return true if this device has keys, or is a helper. */
bool node_roster_admits(const struct node *n);
/* Return the epoch of the key that this device encrypts with, if it has keys. */
uint32_t node_roster_epoch(const struct node *n);
/* Add a record of this device about any subject, and tell the members.  ERR_REFUSED, ERR_FULL. */
enum err node_roster_write(struct node *n, const struct member_record *m) MUST_USE;
/* A record of this device about itself.  ERR_REFUSED, ERR_FULL. */
enum err node_roster_say(struct node *n, struct member_record *m) MUST_USE;
/* A record of this device with all heads as its parents. */
enum err node_roster_join_heads(struct node *n) MUST_USE;

extern const struct part node_roster_part;

#endif
