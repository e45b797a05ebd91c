/* SPDX-License-Identifier: MIT */
/* side_plan.h - keep one device's side of a whole directory, as "resolve --whole" does */
#ifndef PEERFS_SIDE_PLAN_H
#define PEERFS_SIDE_PLAN_H

#include "replica/parts/query/node_sides.h"
#include "replica/plans/conflict_group.h"
#include "replica/plans/staged_plan.h"

struct side_request {
	struct inode_id dir;
	const char *keep; /* see node_sides_plan(); borrowed */
	bool is_repeated; /* choose among the sides of the previous choice */
	bool is_dry_run;
	bool may_undo_later; /* the user agrees to undo changes made after the sides met */
};

enum side_outcome {
	SIDE_KEPT,
	SIDE_ONLY_PLANNED, /* it is a dry run, or the user has yet to agree */
	SIDE_NO_SIDES, /* see side_plan_explain() */
	SIDE_FAILED, /* see side_plan.error */
};

enum side_stage {
	SIDE_BEGUN,
	SIDE_READ_LISTING,
	SIDE_FETCH,
	SIDE_CLEAR_LISTING,
	SIDE_SAVE_LISTING,
	SIDE_REMOVE_LISTING,
	SIDE_APPLY,
	SIDE_ACCEPT,
};

struct side_plan { /* it is too large for the stack */
	struct staged_plan staged;
	/* Results: */
	enum side_outcome outcome;
	/* That of node_sides_plan() or of an action.  ERR_AGAIN is a change meanwhile. */
	enum err error;
	uint64_t changed; /* entries; with SIDE_ONLY_PLANNED, those that would change */
	uint64_t later; /* the entries with changes from after the sides met */
	bool has_begun; /* after a failure, only a repeated choice can finish this one */
	char other[MEMBER_NAME_MAX + 1]; /* a side that can be chosen instead, or "" */
	/* Private, except for the request: */
	struct side_request request;
	enum side_stage stage;
	bool has_previous; /* the history has an earlier choice */
	bool is_second_pass;
	struct wr listing;
	struct map *items; /* of node_sides_plan() */
	struct bytes position; /* a key of items */
	struct side_step *steps;
	uint32_t step_count, step_room, next;
	struct conflict_set left;
	struct conflict_group group;
};

void side_plan_begin(struct side_plan *p, const struct side_request *request);
void side_plan_fini(struct side_plan *p);

/* Find the next path that a plan has compared, such as "/a/b".  *path is empty at first. */
bool side_plan_next_item(const struct side_plan *p, struct bytes *path, struct sides_item *ret);

enum side_absence { /* why a directory has no sides to choose from */
		    SIDE_NO_PREVIOUS, /* there is no choice to repeat */
		    SIDE_ALREADY_CHOSEN,
		    SIDE_IS_CHANGED_UNIT, /* it is a repository's own data, and has changed since
					     the sides met */
		    SIDE_HAS_CHANGED_UNIT, /* it contains such a directory */
		    SIDE_HAS_GIT,
		    SIDE_INSEPARABLE,
		    SIDE_NO_CONFLICTS,
};

/* Explain SIDE_NO_SIDES.  conflict_set_take_unit() must have been called on the set. */
enum side_absence side_plan_explain(const struct side_plan *p, struct view *v,
				    const struct conflict_set *set);

#endif
