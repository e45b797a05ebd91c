/* SPDX-License-Identifier: MIT */
/*
 * rules.h - the ignore rules of a mount, as its files have them now
 *
 * Any thread, without the lock of the trees.
 */
#ifndef RULES_H
#define RULES_H

#include "base/ignore.h"
#include "fuse/ignore/trees.h"

#define RULES_SHARED IGNORE_FILE_NAME /* in any directory; no shared rule ignores it */
#define RULES_LOCAL TREES_OWN_NAME /* in the root; always ignored, and it has the last word */
#define RULES_ERROR_MAX 512

struct rules;
enum err rules_new(struct trees *t, struct host *shared, struct rules **ret) MUST_USE;
/* Begin to find and fetch the files in the background, once rules_changed() is being called.  The
 * thread calls review() at first and after rules_note_undecided(), and again until it returns true.
 * It calls tend() whenever it runs, as after rules_wake(), and repeats that in the same way. */
enum err rules_watch(struct rules *r, bool (*review)(void *arg), bool (*tend)(void *arg),
		     void *arg) MUST_USE;
void rules_wake(struct rules *r);
void rules_note_undecided(struct rules *r);
void rules_free(struct rules *r); /* accepts NULL */
/* Under the lock of the shared host: its tree has changed. */
void rules_changed(struct rules *r, const struct change *c);

bool rules_are_there(struct rules *r); /* any at all, at the last ruling or change by others */

/* Write why one of the files does not apply in full to ret, or "" if all do.  It does not wait for
 * contents that are on another device.  mount is the mount point, or "" if that is unknown. */
void rules_error(struct rules *r, const char *mount, char ret[RULES_ERROR_MAX]);

/* Read every file that has changed, so that later rulings have the same edition.  With
 * find_all, first complete the search for files, which may take long. */
void rules_refresh(struct rules *r, bool find_all);

/* Return the number of files below the top directory.  Append the paths of those that had no effect
 * before the upgrade to *unannounced, with slashes and a NUL each. */
uint64_t rules_list_nested(struct rules *r, struct wr *unannounced);
/* Note that the user has been told of one of them. */
void rules_announced(struct rules *r, const char *path);

/* Visit the first few files that are named RULES_LOCAL below the top directory, where that name has
 * no effect.  The paths have slashes. */
void rules_each_misplaced(struct rules *r,
			  void (*visit)(void *arg, const char *path, bool is_foreign), void *arg);

/* Append the result of tracked_list() to *files. */
void rules_list_tracked(struct rules *r, struct inode_id git_dir, struct wr *files);

/* Append the result of tracked_list_last() to *files. */
void rules_list_last_tracked(struct rules *r, struct inode_id git_dir, struct wr *files);

/* Return the result of tracked_lacks(). */
bool rules_index_lacks(struct rules *r, struct inode_id git_dir, const char *path);

/* Return true if a path would be a person's own .env if it had never been shared. */
bool rules_would_be_personal(struct rules *r, struct bytes path);

/* Note that no shared .env that has been removed until now is being saved.  A new file at its path
 * is then personal. */
void rules_end_env_saves(struct rules *r);

/* Return the last name of a path as ignore_match() takes it. */
struct bytes rules_last_name(struct bytes path);

/* Return true if a shared repository tracks a path of a kind that tracked.h lists. */
bool rules_is_tracked(struct rules *r, struct bytes path);

/* What the rule for build directories says of a path. */
enum ruling_build {
	RULING_NO_BUILD,
	RULING_BUILD_DIR, /* it is a local build directory, or would be one */
	RULING_BUILD_OUTPUT, /* it is below one */
	RULING_BUILD_TRACKED, /* it would be either, but git tracks it or a file below it */
};

struct ruling {
	bool ignored;
	bool fixed; /* it is one of the two top files or a built-in name, whatever the rules say */
	const char
		*builtin; /* the built-in rule that decides; builtin_rule() only in rules_judge() */
	enum ruling_build build;
	bool is_personal; /* it is ignored by the rule of replica/special/envfile.h */
	bool has_shared_exception; /* with is_personal: a shared line with "!" matches it in vain */
	bool is_named_personal; /* for rules_judge_path(): as is_personal, but a shared line names
				   it */
	bool is_backup; /* only unionfs_explain() sets it: see backups.h */
	bool is_checkout; /* git is making it, and it is shared whatever else is guessed */
	bool is_undecided; /* it is a new file that the unreadable version may ignore: see behind */
	bool trash; /* it is in the trash, where a renamed entry stays shared or ignored */
	uint64_t edition; /* it changes with the rules of any directory */
	bool any; /* there are rules at all */
	bool behind; /* a file above the path cannot be read: an earlier version counts */
	const char *file; /* static: with the line that decides; NULL: none does */
	size_t file_dir_len; /* its directory is at this many bytes of the path */
	bool is_file_removed; /* that file is gone, and its rules have outlived it */
	uint32_t line;
	bool line_names_entry; /* Otherwise it matches a directory above. */
	char pattern[NAME_BYTES_MAX + 1]; /* cut if longer */
	/* If it is ignored only with a conflict copy in the place of a file, the copy's name. */
	char copy[NAME_BYTES_MAX + 1];
	size_t copy_dir_len; /* as file_dir_len */
	bool is_line_of_copy; /* Otherwise the copy only lacks an exception to that line. */
};
/* Where a new name in dir goes; name.len 0: of dir itself.  ERR_NOENT: dir is not shown; ERR_NOMEM.
 */
enum err rules_judge(struct rules *r, struct inode_id dir, struct bytes name, bool is_dir,
		     struct ruling *ret) MUST_USE;
/* Judge a name that git is checking out.  Only a written rule keeps that on this device. */
enum err rules_judge_checkout(struct rules *r, struct inode_id dir, struct bytes name, bool is_dir,
			      struct ruling *ret) MUST_USE;
/* Of a path as ignore_match() takes it, which need not lead anywhere.  With is_new, a repository
 * that is shared stays so, as for rules_judge(). */
void rules_judge_path(struct rules *r, struct bytes path, bool is_dir, bool is_new,
		      struct ruling *ret);

#endif
