/* SPDX-License-Identifier: MIT */
/* node_start.h - choice of incarnation and writer id */
#ifndef NODE_START_H
#define NODE_START_H

#include "replica/parts/core/part.h"

enum err node_replay_inc(struct tree_state *tree, struct bytes body) MUST_USE; /* J_INC */
enum err node_replay_life(struct tree_state *tree, struct bytes body) MUST_USE; /* J_LIFE */
enum err node_begin_write(struct node *n) MUST_USE; /* before something is written */
enum err node_begin(struct node *n) MUST_USE; /* once there are keys: an incarnation, and works */
enum err node_start_over(struct node *n) MUST_USE; /* what could not begin then */
/* Return the current incarnation, or 0.  A store that was moved or made anew has another. */
uint64_t node_start_incarnation(const struct node *n);

/* A member has so many bundles of the current incarnation: if that is more than this device, a new
 * one is due; node_accept_told() begins it. */
bool node_accept_outlived(const struct node *n, uint64_t seq);
enum err node_accept_told(struct node *n, uint64_t seq) MUST_USE;
/* Return true if, in this run, a member had bundles that this store has not written, of the
 * incarnation with which it has started.  It is then a restored backup, or has a copy that was
 * used. */
bool node_start_was_outlived(const struct node *n);
/* Return true if another incarnation of this device goes on from the current one.  A copy of this
 * store has then written to the folder. */
bool node_start_has_successor(const struct node *n);

/* Note an EV_RELEASE that a failed store cannot step.  Otherwise node_hand_over() would pass the
 * file on as open, and nobody would ever close it. */
void node_start_note_refused_release(struct node *n, const struct event *ev);

extern const struct part node_start_part;

#endif
