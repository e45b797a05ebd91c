/* SPDX-License-Identifier: MIT */
/*
 * node_tree.h - the view, the log and the outbox of a node, and their journal entries
 *
 * A rebuild has a second node with little more than these three (node_rebuild.c).
 */
#ifndef NODE_TREE_H
#define NODE_TREE_H

#include "codec/bundle.h"
#include "replica/node_compact.h"

struct bundle_opener {
	enum err (*open)(void *arg, struct bytes raw, struct bundle **ret);
	void *arg;
};

bool node_tree_init(struct node *n); /* returns false without memory */
void node_tree_fini(struct node *n);
/* Note a change of the visible tree, to be reported at the end of the step. */
void node_tree_changed(void *node, const struct change *c);

/* Return true if the tree is built from journal entries of this kind. */
bool node_tree_has(enum journal_kind kind);
/* Replay such an entry, after node_compact_translate(). */
enum err node_tree_replay(struct node *n, const struct compact_entry *entry,
			  const struct bundle_opener *opener) MUST_USE;
/* Begin to track recent changes (tree/recent.h), after a start or a rebuild. */
void node_tree_track_changes(struct node *n);

#endif
