/* SPDX-License-Identifier: MIT */
/*
 * conflict_set.h - all conflicts of a folder, and which of them a command means
 *
 * The entries that contend for one name of a directory, and the files whose names mark them as
 * copies of it, are a group.  A group is selected and resolved as a whole.
 */
#ifndef PEERFS_CONFLICT_SET_H
#define PEERFS_CONFLICT_SET_H

#include "replica/plans/git_conflict.h"
#include "replica/plans/keep_option.h"

struct listed_conflict {
	enum conflict_kind kind;
	struct shown entry;
	struct plan_name name; /* that it contends for */
	struct git_conflict *repo; /* or NULL */
	bool is_ref, is_reftable_list; /* of that repository */
	bool is_selected;
	bool is_with_repo; /* it was selected together with the rest of its repository */
	struct inode_id unit; /* a directory of which one whole side is to stay, or zeros */
};

struct conflict_set { /* a zeroed struct is empty */
	struct listed_conflict *at; /* one group after another */
	uint32_t count, room;
	struct git_conflict *repos;
};

struct conflict_range { /* a group of a set */
	uint32_t first, count;
};

/* Fill an empty set.  Free it even after an error. */
enum err conflict_set_load(struct conflict_set *set, const struct plan_context *cx) MUST_USE;
void conflict_set_fini(struct conflict_set *set);

/* Return true if an entry is anywhere below a directory. */
bool conflict_set_is_below(struct view *v, const struct shown *entry, struct inode_id dir);

/* Return the outermost directory of Mercurial, Subversion or Jujutsu between an entry and top, or
 * zeros.  Choosing single files in it could corrupt the repository. */
struct inode_id conflict_set_find_unit(struct view *v, struct shown entry, struct inode_id top);

struct conflict_query {
	const char *path; /* relative to the folder's root */
	bool is_recursive;
	struct keep_option keep;
};

/* Select the conflicts at a path, in the git repository there, and, if the query is recursive,
 * below it.  Set *ret_any if there is one.  Returns the errors of past_path_lookup(). */
enum err conflict_set_select(struct conflict_set *set, const struct plan_context *cx,
			     const struct conflict_query *query, bool *ret_any) MUST_USE;

/* Append the struct inode_id of each git repository that must be repaired before a query is
 * resolved, because no writer may have done so yet. */
void conflict_set_list_repairs(const struct conflict_set *set, struct view *v,
			       const struct conflict_query *query, struct wr *ret);

/* Repeat in a new set the selection of a conflict that was listed before a repair.  Returns true if
 * the repair has ended it.  A repository that was selected as a whole counts once. */
bool conflict_set_inherit(struct conflict_set *set, const struct listed_conflict *old);

/* Leave the conflicts of all git repositories alone. */
void conflict_set_deselect_repos(struct conflict_set *set);

/* Return true if a conflict is to be resolved by keeping one side of its unit (side_plan.h). */
bool conflict_set_needs_side(const struct listed_conflict *c, struct keep_option keep);

/* Make a directory the unit of the conflicts below it, and deselect them. */
void conflict_set_take_unit(struct conflict_set *set, struct view *v, struct inode_id dir);

/* Find the next selected group in the order in which to resolve them.  *cursor starts as 0. */
bool conflict_set_next_group(const struct conflict_set *set, uint64_t *cursor,
			     struct conflict_range *ret);

#endif
