/* SPDX-License-Identifier: MIT */
/* resolve_choice.h - decide what --keep means for one group of conflicting entries */
#ifndef PEERFS_RESOLVE_CHOICE_H
#define PEERFS_RESOLVE_CHOICE_H

#include "replica/plans/conflict_group.h"

enum resolution {
	RESOLUTION_REFUSE,
	RESOLUTION_ACCEPT, /* all members stay */
	RESOLUTION_KEEP_ONE, /* one member stays, and the others are removed */
	RESOLUTION_KEEP_BASE, /* the same, and it gets the version that both sides started from */
	RESOLUTION_REMOVE, /* no member stays */
	RESOLUTION_REFILL, /* the emptied directory gets its files back */
};

enum resolve_refusal {
	RESOLVE_NOT_REFUSED,
	/* From resolve_choice(): */
	RESOLVE_CLAIMED, /* by another device */
	RESOLVE_NO_SIDES, /* the only member can stay or not, and --keep names neither */
	RESOLVE_NO_MATCH, /* --keep names no member */
	RESOLVE_SEVERAL_MATCH,
	RESOLVE_EMPTIED_UNCLEAR, /* --keep names both sides of an emptied directory, or neither */
	/* From resolve_plan.h: */
	RESOLVE_NO_BASE, /* the history lacks it */
	RESOLVE_NOTHING_TO_REFILL,
	RESOLVE_REFILL_FAILED, /* see resolve_plan.error */
	RESOLVE_GIT_OBSTACLE, /* see resolve_plan.obstacle */
	RESOLVE_NEEDS_MOUNT, /* git must merge a list of reftables */
	RESOLVE_NEEDS_REPOSITORY, /* such a list is resolved only with its whole repository */
	RESOLVE_FAILED, /* see resolve_plan.error */
};

struct resolve_choice {
	enum resolution resolution;
	enum resolve_refusal refusal; /* with RESOLUTION_REFUSE */
	uint32_t member; /* that stays, with RESOLUTION_KEEP_ONE and RESOLUTION_KEEP_BASE */
};

/* Decide for a group that has members.  This reads nothing but its arguments. */
struct resolve_choice resolve_choice(const struct conflict_group *g, struct keep_option keep);

/* Return the member that has the side "mine" or "theirs" of a git repository, or -1. */
int32_t resolve_choice_git_side(const struct conflict_group *g, struct keep_option keep);

/* Return true for a git ref of which only conflict copies are files.  The side that won has packed
 * or deleted it. */
bool resolve_choice_has_only_ref_copies(const struct conflict_group *g);

#endif
