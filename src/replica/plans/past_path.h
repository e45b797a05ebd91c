/* SPDX-License-Identifier: MIT */
/*
 * past_path.h - follow a path through the tree and its history
 *
 * A path is relative to the folder's root, and may have extra slashes.  Moments are those of
 * replica/tree/query/past.h, and 0 means that none was given.
 */
#ifndef PEERFS_PAST_PATH_H
#define PEERFS_PAST_PATH_H

#include "replica/tree/query/past.h"

#define PAST_PATH_PAUSE_MS 1000 /* the longest time between two steps of one command */

/* Return the next component of a path, and advance *rest past it.  At the end it is empty. */
struct bytes past_path_component(const char **rest);

/* Return the last component of a path.  That of the root is empty. */
struct bytes past_path_last(const char *path);

/* Find the entry that a path has now.  Returns ERR_NOENT or ERR_NOTDIR. */
enum err past_path_lookup(struct view *v, const char *path, struct shown *ret) MUST_USE;

/* Find the directory that has a name now.  If it is gone, find the one that had the name at a
 * moment, or else the last one. */
enum err past_path_enter(struct view *v, const struct past_dir *dir, struct bytes name, uint64_t at,
			 struct past_entry *ret) MUST_USE;

struct past_route {
	uint64_t at;
	bool is_historic; /* follow the names of that moment; otherwise use past_path_enter() */
};

/* Find the directory that has or had the last component of a path, and that component. */
enum err past_path_follow(struct view *v, const char *path, struct past_route route,
			  struct past_dir *ret_dir, struct bytes *ret_name) MUST_USE;

/* Do the same without a moment. */
enum err past_path_parent(struct view *v, const char *path, struct past_dir *ret_dir,
			  struct bytes *ret_name) MUST_USE;

/* Extend an entry that has ended in dir to all directories that were merged with it.  One rmdir or
 * rename ends them with a record each.  Afterwards, entry->until is the first of those records. */
void past_path_include_merged(struct view *v, const struct past_dir *dir, struct past_entry *entry);

/* Return the moment from which one name is restored.  That is at, unless at is the start of a run
 * of removals: an entry may have been created or changed between then and its own removal. */
uint64_t past_path_moment(struct view *v, const struct past_dir *dir, struct bytes name,
			  uint64_t at);

/* Work as past_step() and past_next(), with that moment for each name. */
enum err past_path_step(struct view *v, const struct past_dir *dir, struct bytes after, uint64_t at,
			struct past_entry *ret, uint64_t *changed) MUST_USE;
enum err past_path_next(struct view *v, const struct past_dir *dir, struct bytes after, uint64_t at,
			struct past_entry *ret, uint64_t *changed) MUST_USE;

#endif
