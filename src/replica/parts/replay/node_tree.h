/* SPDX-License-Identifier: MIT */
/*
 * node_tree.h - the view, the log and the outbox of a node, and their journal entries
 *
 * They make up a struct tree_state.  A rebuild has a second one (node_rebuild.c).
 */
#ifndef NODE_TREE_H
#define NODE_TREE_H

#include "codec/bundle.h"
#include "replica/parts/replay/node_compact.h"

struct tree_state;

struct bundle_opener {
	enum err (*open)(void *arg, struct bytes raw, struct bundle **ret);
	void *arg;
};

/* Return true if the tree is built from journal entries of this kind. */
bool node_tree_has(enum journal_kind kind);
/* Replay such an entry, after node_compact_translate(). */
enum err node_tree_replay(struct tree_state *tree, const struct compact_entry *entry,
			  const struct bundle_opener *opener) MUST_USE;
/* Begin to track recent changes (tree/recent.h), after a start or a rebuild. */
void node_tree_track_changes(struct node *n);
/* Store the tracked changes in the index.  Call it after the last step before a stop. */
enum err node_tree_save_changes(struct node *n) MUST_USE;
/* Continue with the stored ones at a start.  Returns false if none are stored for this tree. */
bool node_tree_load_changes(struct node *n);

/* Make a tree on these tables, which changes in *step.  Returns NULL without memory. */
struct tree_state *node_tree_new(struct node *n, struct kv *kv, struct step *step);
/* Free a tree, which may be NULL.  Its rows stay. */
void node_tree_free(struct tree_state *tree);

#endif
