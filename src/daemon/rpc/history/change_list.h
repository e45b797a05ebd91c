/* SPDX-License-Identifier: MIT */
/*
 * change_list.h - the newest changes of a walk, as a user thinks of them
 *
 * The history reports each name by itself.  This list joins the two halves of a rename, and shows
 * a file that has replaced another as a modification.
 */
#ifndef CHANGE_LIST_H
#define CHANGE_LIST_H

#include "codec/member.h"
#include "replica/stored_for.h"
#include "replica/tree/query/changes.h"

#define CHANGE_LIST_MAX 10000

struct change_item {
	struct changes_event event;
	struct device_id author; /* or zeros */
	char device[MEMBER_NAME_MAX + 1]; /* the name of its author, or "" */
	char person[MEMBER_NAME_MAX + 1]; /* that device's label, or "" */
	struct stored_for stored_for;
	bool is_outside; /* it is not listed unless it is half of a rename */
	int64_t arrived_ms; /* if it is listed only because of that; or 0 */
	char *path;
	char *to; /* for CHANGES_MOVED: the new path, or NULL if the walk did not find it */
	char *now; /* without that: where the entry is now, or NULL */
	uint64_t files; /* of a removed directory: those that were removed with it, and are left out
			 */
};

struct change_list { /* it starts zeroed */
	struct change_item *items;
	uint32_t count, capacity;
	bool is_truncated; /* older changes were dropped */
	bool lacks_memory;
};

/* Add a change that has no paths yet.  The oldest ones are dropped when the list gets long. */
void change_list_add(struct change_list *l, const struct change_item *item, const char *path);

/* Turn the removal of a directory into a move to another folder, and mark the creations that the
 * move has caused there as outside.  This takes the destination. */
void change_list_note_move(struct change_list *l, struct change_item *removal, char *destination);

/* Join related changes, and keep the newest CHANGE_LIST_MAX of the results, the newest first. */
void change_list_finish(struct change_list *l);

void change_list_free(struct change_list *l);

#endif
