/* SPDX-License-Identifier: MIT */
/* git_conflict.h - the conflicts inside one git repository, seen as one conflict between tips */
#ifndef PEERFS_GIT_CONFLICT_H
#define PEERFS_GIT_CONFLICT_H

#include "base/map.h"
#include "codec/gitref.h"
#include "replica/plans/plan_actions.h"
#include "replica/plans/plan_context.h"

struct git_ref_name { /* a full name, such as "refs/heads/main" */
	char text[GITREF_PATH_MAX + 1];
};

struct git_tip {
	struct git_ref_name ref;
	struct gitref_oid commit;
	char device[MEMBER_NAME_MAX + 1];
	bool is_packed; /* packed-refs has the ref */
};

struct git_tips { /* it starts zeroed; the caller frees at */
	struct git_tip *at;
	uint32_t count, room;
};

struct git_reftable { /* the conflict copy of a list of reftables, which only git can merge */
	struct inode_id copy, gitdir;
	char device[MEMBER_NAME_MAX + 1], winner[MEMBER_NAME_MAX + 1];
	bool is_kept; /* its side is to stay */
};

struct git_conflict {
	struct git_conflict *next;
	uint32_t number; /* its position in the list */
	struct inode_id repo; /* the git directory */
	bool needs_repair; /* git cannot use the repository, or does not see all tips */
	/* resolve_plan.c writes these: */
	bool has_tips;
	struct git_tips tips; /* before the first change */
	bool is_checked; /* git_conflict_check_sides() was called */
	bool has_resolved, has_failed; /* some of its groups */
	struct git_reftable *reftables;
	uint32_t reftable_count, reftable_room;
	/* conflict_set.c writes this: */
	bool is_inherited;
	/* Private.  The names of the refs in conflict, and of their copies.  The value is empty
	 * unless the ref's own file is listed as a conflict. */
	struct map *refs;
	struct map *packed; /* packed-refs as git_conflict_list_tips() last got it, or NULL */
	uint64_t packer; /* the writer of that file */
};

void git_conflict_free(struct git_conflict *list); /* accepts NULL */

/* Add a conflicting entry to its repository in *list.  Set *ret to that repository, or to NULL if
 * the entry is in none.  Returns ERR_NOMEM. */
enum err git_conflict_add(struct git_conflict **list, struct view *v, const struct shown *entry,
			  struct git_conflict **ret) MUST_USE;

/* Find the repository that an entry is, or whose work tree it is. */
bool git_conflict_repo_at(struct view *v, const struct shown *entry, struct inode_id *ret);

/* Write the name of the ref that ref is a conflict copy of.  Returns false if it is no copy. */
bool git_conflict_original(const char *ref, struct git_ref_name *ret);

/* Write the name of the device whose tip a file has, and return true if it is this device.  writer
 * is that of the file's version. */
bool git_conflict_author(struct node *n, struct bytes file_name, uint64_t writer,
			 char ret[MEMBER_NAME_MAX + 1]);

/* Replace a list by the action that reads packed-refs, if that file exists. */
void git_conflict_plan_read(struct git_conflict *c, struct view *v, struct plan_actions *list);

/* List the present values of the refs in conflict.  read is that list, after it has run.  It may
 * have failed, because the file need not be on this device.  Returns ERR_NOMEM. */
enum err git_conflict_list_tips(struct git_conflict *c, const struct plan_context *cx,
				const struct plan_actions *read, struct git_tips *ret) MUST_USE;

enum git_obstacle { /* why a conflict copy of a ref must not be removed with its side */
		    GIT_NO_OBSTACLE,
		    GIT_COPY_PACKED, /* this and the next have made it an ordinary ref */
		    GIT_COPY_CHANGED,
		    GIT_COPY_CHECKED_OUT,
};

/* Check that one side of the whole repository can be kept.  Otherwise *ret is in c->tips. */
enum git_obstacle git_conflict_check_sides(const struct git_conflict *c, struct view *v,
					   const struct git_tip **ret);

/* Return true if the conflict copy of a ref may take its original name, which no loose ref has.
 * Call git_conflict_list_tips() first. */
bool git_conflict_may_rename(const struct git_conflict *c, struct view *v,
			     const struct shown *copy);

/* Return true if the conflict copy of an index belongs to the commit that is checked out, and the
 * index that has the name does not. */
bool git_conflict_is_index_of_head(const struct git_conflict *c, struct node *n,
				   const struct shown *copy, const struct shown *index);

/* Return true for an index that git has only refreshed since another device wrote it. */
bool git_conflict_is_refreshed_index(struct node *n, const struct shown *entry);

#endif
