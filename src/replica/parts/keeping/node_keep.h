/* SPDX-License-Identifier: MIT */
/* node_keep.h - pins, keeping and damaged blocks */
#ifndef NODE_KEEP_H
#define NODE_KEEP_H

#include "replica/parts/core/part.h"
#include "replica/retention/collect.h"

enum collect_class node_keep_class(void *node, struct inode_id file); /* struct collect_config */
bool node_keep_is_held(struct node *n, struct inode_id id); /* pinned, or kept by this device */
/*
 * Return true if a kept or pinned file is known to be completely on this device.  False says
 * nothing.  Walks of the tree ask this before they look up a file's chunks: each lookup may be a
 * seek, so that a terabyte would keep a hard disk busy for a day.
 */
bool node_keep_has_file(struct node *n, struct inode_id file);
void node_keep_touched(struct node *n, struct inode_id id); /* struct view_hooks */
/* After a rebuild, find recreated directories by path.  A checkpoint may lack the history. */
void node_keep_follow_paths(struct node *n, struct view *old);
enum err node_keep_roster(struct node *n) MUST_USE; /* it has grown */
void node_keep_settled(struct node *n, struct step *s, uint64_t waiter, enum err err);
bool node_keep_is_damaged(void *node, const struct hash *name);
/* Try the postponed files again, because the reason for their wait may have changed. */
void node_keep_resume(struct node *n);
void node_keep_met(struct node *n); /* somebody new may be asked */
enum err node_keep_on_damaged(struct node *n, struct event *ev) MUST_USE;
enum err node_keep_stored(struct node *n, const struct hash *name,
			  uint64_t at) MUST_USE; /* a piece is */
enum err node_keep_on_hold(struct node *n, struct event *ev) MUST_USE;
enum err node_keep_on_policy(struct node *n, struct event *ev) MUST_USE;
enum err node_keep_on_heal(struct node *n, struct event *ev) MUST_USE;
enum err node_keep_on_copies(struct node *n, struct event *ev) MUST_USE;
enum err node_keep_on_helper(struct node *n, struct event *ev) MUST_USE; /* EV_KEEP_HELPER */
enum err node_keep_on_use(struct node *n, struct event *ev) MUST_USE;
enum err node_keep_tree_changed(struct node *n, const struct event *ev) MUST_USE; /* locally */
enum err node_keep_opened(struct node *n, struct event *ev) MUST_USE; /* EV_OPEN */

extern const struct part node_keep_part;

#endif
