/* SPDX-License-Identifier: MIT */
/*
 * tree_state.h - one tree, with all the state that replaying the journal into it changes
 *
 * A replica has the live tree, and a second one during a rebuild.  A function that takes a struct
 * tree_state works on either, so it must not use the live tree or the step through tree->node.
 */
#ifndef TREE_STATE_H
#define TREE_STATE_H

#include "replica/step/step.h"
#include "replica/tree/history/alert_rows.h"

struct tree_dates { /* written by node_clock.c */
	int64_t ms; /* of the last J_DATE */
	uint8_t flags; /* of the last J_DATE */
	bool knows_admission;
	const struct vector *admission; /* what the members had when this device joined; owned */
};

struct tree_trial { /* of a bundle that may be too slow; written by node_accept.c */
	uint64_t
		work_spent; /* on the look at that bundle; in a rebuild: on all, beyond the usual */
	uint32_t changes_tried; /* so many there were before the bundle that is tried */
};

struct tree_alerts { /* written by node_guard.c */
	struct alert_rules rules;
	bool review; /* the roster or an alert has changed: look for acceptances */
	bool report; /* the log may not have the current alerts */
	bool dirty; /* entries were written in this step */
};

struct tree_changes { /* that the running step has yet to report; written by tree_state.c */
	struct change *at;
	uint32_t count, room;
	bool is_lost; /* memory ran out */
};

struct tree_state {
	struct node *node; /* for the configuration, the roster and the brake */
	struct step *step;
	struct view *view;
	struct log *log;
	struct outbox *outbox;
	struct tree_dates dates;
	struct tree_trial trial;
	struct tree_alerts alerts;
	struct tree_changes changes;
	struct inode_id warned; /* last, about omitted attributes; written by node_tree.c */
};

/* Note a change of the visible tree, to be reported at the end of the step. */
void tree_state_changed(void *tree_state, const struct change *c);
/* Make the step fail, because there was no memory to follow a change. */
void tree_state_lose_change(struct tree_state *tree);
/* Forget all changes after the first count, because they were undone. */
void tree_state_undo_changes(struct tree_state *tree, uint32_t count);
/* Forget the changes after reporting them. */
void tree_state_clear_changes(struct tree_state *tree);

#endif
