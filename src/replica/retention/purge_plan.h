/* SPDX-License-Identifier: MIT */
/*
 * purge_plan.h - work out what a purge of one path erases, and what stays
 *
 * A plan concerns every inode that is or was at the path, or below it:
 *
 *	a deleted one	all its versions, names and attributes
 *	one that is there	its earlier versions and names
 *	one that has moved away	its versions and names from before the move
 *
 * The names of a file include those of its conflict copies that never became files of their own.
 *
 * A plan also concerns late edits that no path leads to, if they have purged contents.
 * If a name has ended, it concerns the listings in the directories above the path too.
 */
#ifndef PURGE_PLAN_H
#define PURGE_PLAN_H

#include "codec/purge_list.h"
#include "replica/tree/query/past.h"

#define PURGE_PLAN_SHARERS_MAX 100 /* that are named */

enum purge_item_state { PURGE_ITEM_MOVED, PURGE_ITEM_PRESENT, PURGE_ITEM_DELETED };
struct purge_item {
	struct purge_entry entry;
	enum purge_item_state state;
	enum inode_type type;
	char *path; /* where it is or was, from the root of the folder */
	uint64_t versions, bytes, names; /* that this device has, and that are erased */
	bool is_unlinked; /* MOVED: its name was deleted, and it has another hard link */
	bool is_walked; /* a directory */
};
struct purge_sharer { /* a file that has some of the purged contents */
	struct inode_id inode;
	bool is_current; /* otherwise only a retained version has them */
	char *path; /* NULL if it is not known */
};
struct purge_result {
	const struct purge_item *items;
	uint32_t item_count;
	struct bytes list;
	bool has_news; /* it erases something that the earlier purges leave */
	struct purge_sharer sharers[PURGE_PLAN_SHARERS_MAX];
	uint32_t sharer_count;
	bool has_more_sharers;
	bool is_sharing_unknown; /* this device lacks manifests, so there may be other sharers */
};

struct head;
struct purge_plan_config {
	struct past_dir parent; /* the directory of the path */
	struct bytes name; /* its last part; empty for the root */
	const char *path;
	struct bytes listing; /* the name of removed files that list the names below them, if any */
	uint64_t now_t; /* no record has a later timestamp */
	struct bytes
		earlier; /* the list of the purges that are under way; it must outlive the plan */
	bool finds_sharers;
	/* Called at least once for each version that is erased.  It may be NULL. */
	enum err (*on_version)(void *arg, struct inode_id file, const struct head *version);
	void *arg;
};

/* The errors of these functions are ERR_NOMEM, ERR_IO, ERR_DAMAGED and ERR_TOOBIG. */
struct purge_plan;
enum err purge_plan_new(struct view *v, const struct purge_plan_config *config,
			struct purge_plan **ret) MUST_USE;
void purge_plan_free(struct purge_plan *p); /* accepts NULL */
/* Do a little work.  Returns ERR_AGAIN if more is left.  The tree may change between two calls. */
enum err purge_plan_work(struct purge_plan *p, struct view *v, struct kv *kv) MUST_USE;
const struct purge_result *purge_plan_result(const struct purge_plan *p);

/*
 * The tree needs the first and the previous location of an inode for as long as that exists.  Find
 * the k-th such name of an item, counting from 0, that differs from its present name or is in a
 * deleted directory.
 */
bool purge_plan_kept_name(struct view *v, const struct purge_item *item, uint32_t k,
			  char ret[NAME_BYTES_MAX + 1], bool *ret_in_deleted_dir);

#endif
