/* SPDX-License-Identifier: MIT */
/* node_net.h - what other devices say, and the roster */
#ifndef NODE_NET_H
#define NODE_NET_H

#include "replica/parts/core/part.h"

/* Of bundles that waited, in one step; and then one more. */
#define NODE_APPLY_BYTES_MAX (4u << 20)
#define NODE_KEYS_AT_ONCE 16 /* records, in the step that makes them due */
#define NODE_KEYS_IN_TICK 128
#define NODE_KEY_BYTES 1024 /* of journal for each, at most */

struct peer;

/* End a session.  Until it has ended, nothing is sent or accepted in it. */
enum err node_net_part_with(struct node *n, struct peer *p, enum err why) MUST_USE;
/* Call node_begin().  If that starts this device, also see whether it has keys to distribute. */
enum err node_net_begin(struct node *n) MUST_USE;
enum err node_net_on_roster(struct node *n, struct event *ev) MUST_USE;
/* Return the size of the earlier records that a session's next ROSTER message may also add. */
size_t node_net_unverified_bytes(const struct node *n, uint64_t session);
/* Add an encoded roster record of this device, and tell the members. */
enum err node_net_add_own(struct node *n, struct wr *record) MUST_USE;
/* Handle EV_JOIN.  Returns ERR_VERSION if the joiner was refused because it lacks a needed rule. */
enum err node_net_join(struct node *n, struct event *ev, uint32_t needed_rules) MUST_USE;
enum err node_net_on_admit(struct node *n, struct event *ev) MUST_USE;
enum err node_net_on_up(struct node *n, struct event *ev) MUST_USE;
void node_net_drop_unheld(struct node *n); /* waiting bundles that no connected peer has */
enum err node_net_on_down(struct node *n, struct event *ev) MUST_USE;
enum err node_net_on_vector(struct node *n, struct event *ev) MUST_USE;
enum err node_net_on_gossip(struct node *n, struct event *ev) MUST_USE;
/* Return how many bundles of the current incarnation a vector or delta names; 0 for other events.
 */
uint64_t node_net_own_bundles_claimed(const struct node *n, const struct event *ev);
enum err node_net_apply_waiting(struct node *n) MUST_USE;
enum err node_net_on_bundle(struct node *n, struct event *ev) MUST_USE;
enum err node_net_on_refuse(struct node *n, struct event *ev) MUST_USE;
enum err node_net_on_names(struct node *n, struct event *ev) MUST_USE;
enum err node_net_on_heads(struct node *n, struct event *ev) MUST_USE;
/* Return true if a session's peer is not treated as a member or an inviter, or if there is no such
 * session. */
bool node_net_is_outsider(struct node *n, uint64_t session);
/* Let the next tick look at the bundles that wait. */
void node_net_wake(struct node *n);
/* Return true if the next tick may apply bundles that have arrived. */
bool node_net_has_backlog(const struct node *n);

extern const struct part node_net_part;
extern const struct part node_net_roster_part;

/* Get the device that has supplied the first roster records.  Returns false if its session has
 * ended. */
bool node_net_first_peer(struct node *n, struct device_id *ret);

#endif
