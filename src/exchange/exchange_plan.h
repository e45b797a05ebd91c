/* SPDX-License-Identifier: MIT */
/*
 * exchange_plan.h - map the base and the two sides of a path to an action
 *
 * exchange_plan_decide() changes nothing, and makes no system call.  The caller executes the
 * action, updates the base with exchange_plan_record(), reads both sides again, and repeats that
 * until there is nothing to do.
 *
 * P1  An entry is replaced or removed only if it equals its base, so the other side has seen it.
 * P2  A private entry is never read, written or removed, and moves only with its directory.
 * P3  A kill between an action and its record costs a comparison or a copy too many, never an edit.
 */
#ifndef PEERFS_EXCHANGE_PLAN_H
#define PEERFS_EXCHANGE_PLAN_H

#include "exchange/exchange_move.h"

enum exchange_verb {
	EXCHANGE_NOTHING,
	EXCHANGE_WAIT, /* for the reason in wait */
	EXCHANGE_HOLD, /* the path is private for the reason in privacy */
	EXCHANGE_RECORD, /* only the base changes */
	EXCHANGE_CREATE,
	EXCHANGE_REPLACE, /* a file by a file */
	EXCHANGE_REMOVE, /* a file, a link or an empty directory */
	EXCHANGE_RENAME, /* from another path to this one, which is free */
	EXCHANGE_FOLLOW, /* remove an old file, and rename its successor on the same side to here */
	EXCHANGE_SET, /* the mode and the time */
	EXCHANGE_MARK, /* make "conflicts" list a copy that it lists on the other side */
	EXCHANGE_REFUSE, /* list a conflict, because his rename is going to be undone */
	EXCHANGE_CLASH, /* rename his entry to a conflict name; then both cross as new entries */
};

enum exchange_wait {
	EXCHANGE_AWAITS_SAVE, /* a file is being written */
	EXCHANGE_AWAITS_RULES,
	EXCHANGE_AWAITS_OTHER_PATH,
};

/* The order among the actions of different paths. */
enum exchange_phase {
	EXCHANGE_RENAMES, /* and his ignore rules */
	EXCHANGE_WRITES, /* in the order in which the files were closed */
	EXCHANGE_REMOVALS, /* from the bottom up */
	EXCHANGE_PHASES,
};

struct exchange_action {
	enum exchange_verb verb;
	enum exchange_phase phase;
	enum exchange_side to; /* the side that changes */
	struct bytes path; /* the given path, or one that it depends on */
	struct bytes from; /* of a rename */
	struct bytes was; /* if it is not empty, the base moves from there to path */
	struct exchange_entry source; /* with the mode and the time that the target is to get */
	struct exchange_entry target; /* the entry that is changed; it must still have its stamp */
	/* The version on the source's side that has the target's contents; or absent. */
	struct exchange_entry earlier;
	bool continues; /* the replacement repeats an edit in place */
	bool compares; /* do nothing if the two files turn out to have the same contents */
	bool compares_base; /* first find out whether our file has only been written again */
	struct exchange_pair base; /* the path's base after the action */
	struct exchange_pair base_if_equal;
	enum exchange_wait wait;
	enum exchange_privacy privacy;
	enum exchange_refusal refusal;
};

/* Return the next action for a path.  move is the result of exchange_move_find() for that path.
 * The action borrows from both. */
struct exchange_action exchange_plan_decide(const struct exchange_trees *t, struct bytes path,
					    const struct exchange_move *move);

/* Return true if an entry has the contents that its base has. */
bool exchange_plan_is_unchanged(const struct exchange_entry *entry,
				const struct exchange_entry *base);

/* Return true if an action must be recorded before it is executed (P3).  After a kill, the entry
 * that it has taken away would otherwise seem to have been renamed or removed by a user. */
static inline bool exchange_plan_is_recorded_first(const struct exchange_action *action)
{
	return action->verb == EXCHANGE_REMOVE || action->verb == EXCHANGE_CLASH;
}

/* Update the base for an action.  created is the id of the entry that it has made, if any. */
void exchange_plan_record(struct exchange_trees *t, const struct exchange_action *action,
			  struct inode_id created);

#endif
