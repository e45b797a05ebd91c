/* SPDX-License-Identifier: MIT */
/* conflict_group.h - the facts about one group of conflicting entries, gathered under one lock */
#ifndef PEERFS_CONFLICT_GROUP_H
#define PEERFS_CONFLICT_GROUP_H

#include "replica/plans/conflict_set.h"
#include "replica/tree/query/emptied.h"

#define CONFLICT_GROUP_MAX 256 /* further entries are left for the next command */

struct conflict_author {
	char name[MEMBER_NAME_MAX + 1];
	bool is_own; /* it is this device, and not is_via */
	bool is_via; /* the device has stored the version for that person, such as a guest */
	char person[MEMBER_NAME_MAX + 1]; /* empty if it is unknown, or is a member's name */
};

struct conflict_member {
	struct shown entry;
	struct plan_entry seen; /* what actions on it expect */
	struct conflict_author author;
	struct device_id device; /* that wrote its version; names need not be unique */
	uint64_t t; /* the timestamp of that version, or 0 if it has none */
	bool is_adopted; /* an adoption has added it beside the holder (doubled.h) */
	bool is_index_of_head; /* unlike the holder, it is git's index for the current commit */
};

struct conflict_group { /* it is too large for the stack */
	struct listed_conflict listed; /* the first of the group in its set */
	uint32_t count; /* 0: the conflict has ended */
	int32_t holder; /* the member that has the contested name, or -1 */
	bool is_claimed; /* by another device */
	bool is_location; /* the conflict is about where the only member is, not its contents */
	bool has_survived; /* that member is a directory that one side has removed */
	bool is_beside_dir; /* a directory has the contested name, and stays */
	bool is_refreshed_index; /* the holder is git's index, and was only refreshed */
	bool has_removal; /* the only member is a file that one side has removed */
	struct conflict_author remover;
	bool is_emptied; /* the member is a directory that was both moved and removed */
	struct emptied emptied;
	struct conflict_author mover, emptier;
	struct conflict_member members[CONFLICT_GROUP_MAX];
};

/* Gather those of count listed conflicts that still exist, and the entry that has their name. */
void conflict_group_gather(struct conflict_group *g, struct node *n,
			   const struct listed_conflict *listed, uint32_t count);

/* Replace a list by the action that leaves all members as they are, and ends their conflict. */
void conflict_group_plan_accept(const struct conflict_group *g, struct plan_actions *list);

#endif
