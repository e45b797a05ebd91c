/* SPDX-License-Identifier: MIT */
/* node_accept.h - acceptance policy */
#ifndef NODE_ACCEPT_H
#define NODE_ACCEPT_H

#include "replica/oplog/log.h"
#include "replica/parts/core/part.h"

void node_accept_head(struct node *n, struct hash *ret); /* that bundles name now */
void node_accept_rules(struct tree_state *tree);
/* Raise *vec (replaced; NULL on error) to all that is held of d; ERR_NODATA: nothing is set aside.
 */
enum err node_accept_all(struct node *n, const struct device_id *d, struct vector **vec) MUST_USE;
enum err node_accept_decided(struct node *n) MUST_USE; /* the roster has grown */
enum err node_accept_load(struct node *n) MUST_USE;
/* Where this device may not decide for all: what its brake holds of d goes on.  Else ERR_NODATA. */
enum err node_accept_here(struct node *n, const struct device_id *d) MUST_USE;
void node_saw_clocks(struct tree_state *tree, const struct bundle *b);
enum err node_judge(void *node, const struct bundle *b) MUST_USE; /* struct log_judge */
void node_accept_look(struct node *n); /* the roster, or what is held, has changed */
/* Call node_accept_look() after a member's decision, whose rebuild has a rate limit of its own. */
void node_accept_look_decided(struct node *n);
/* Return true if nothing more is accepted of the current incarnation. */
bool node_accept_is_limited(const struct node *n);
/* Return true if that has been so since the tree was last settled, and not because of a fork. */
bool node_accept_has_ended(const struct node *n);
/* Return true if write access follows only from several roster heads together. */
bool node_accept_is_apart(const struct node *n);
/* Return true once after records have arrived that may belong to a mass change. */
bool node_accept_take_hurry(struct node *n);
/* Count a rebuild that begins against the rate limit. */
void node_accept_count_rebuild(struct node *n);
enum err node_accept_remember(struct node *n) MUST_USE; /* before a rebuild */
/* Return true if a rejection concerns a log, or a log without which it cannot be accepted. */
bool node_is_rejected(struct node *n, const struct log_inc *i);
/* Return true if a quarantined bundle within a vector is neither accepted nor rejected yet.  NULL
 * stands for all bundles. */
bool node_is_undecided(struct node *n, const struct vector *within);

extern const struct part node_accept_part;

#endif
