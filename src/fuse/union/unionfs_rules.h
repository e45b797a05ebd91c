/* SPDX-License-Identifier: MIT */
/*
 * unionfs_rules.h - find the entries that disagree with the ignore rules, and move them
 *
 * These functions are for control threads, which hold no lock.  Paths are relative to the root.
 */
#ifndef UNIONFS_RULES_H
#define UNIONFS_RULES_H

#include "base/err.h"
#include "base/wr.h"

struct change;
struct unionfs;

/* Report any change of the shared tree, also one made through the mount.  Unlike the other
 * functions, this one is called under the folder's lock. */
void unionfs_rules_changed(struct unionfs *u, const struct change *c);

/* Carry out an ACT_JUDGE_FILL in the background. */
void unionfs_rules_judge_fill(struct unionfs *u, uint64_t question);

/* Begin to fetch the rule files in the background, once changes are being reported. */
enum err unionfs_rules_start(struct unionfs *u) MUST_USE;

/* Keep the mount from ending until unionfs_rules_end().  Returns false if it is ending. */
bool unionfs_rules_begin(struct unionfs *u);
void unionfs_rules_end(struct unionfs *u);

/* Cancel the work of other threads, and wait for their unionfs_rules_end(). */
void unionfs_rules_stop(struct unionfs *u);

/* As rules_list_nested() and rules_announced(). */
uint64_t unionfs_rules_list_nested(struct unionfs *u, struct wr *unannounced);
void unionfs_rules_announced(struct unionfs *u, const char *path);

/* Append the result of rules_error() with its NUL, unless it is empty. */
void unionfs_rules_error(struct unionfs *u, const char *mount, struct wr *text);

/* As rules_each_misplaced() and authors_may_have_removed_rule(). */
void unionfs_rules_each_misplaced(struct unionfs *u,
				  void (*visit)(void *arg, const char *path, bool is_foreign),
				  void *arg);
bool unionfs_rules_may_be_removed(struct unionfs *u, struct bytes path);

/* unionfs_rules_apply() moves all kinds, but the last three must not be advised. */
enum mismatch_kind {
	MISMATCH_SHARE,
	MISMATCH_UNSHARE,
	MISMATCH_TRACKED, /* to share: git tracks it, but it is in a local build directory */
	MISMATCH_BUILD, /* to unshare: a local build directory has the same path */
	MISMATCH_FORMER_BUILD, /* to share: only the wider rule of 0.10.0 has kept it local */
	MISMATCH_PRIVATE, /* to share: a personal file, a backup or a copy, listed by its own path
			   */
	MISMATCH_ORPHANED, /* to share, but another device may have removed its rule */
	MISMATCH_LOCAL, /* to unshare, but only a rule for this device ignores it */
	MISMATCH_FOREIGN, /* to unshare, but another device would lose its work */
	MISMATCH_KINDS
};

struct kept_here { /* ignored entries of one kind, which the status names */
	uint64_t count;
	char path[1024]; /* for the first of them; cut if longer */
};

struct leftovers { /* see stale_caches_is_leftover() */
	uint64_t count;
	char paths[2048]; /* as many whole paths as fit, each with its NUL */
	size_t paths_len;
};

struct mismatches { /* a directory counts once, whatever is below it */
	uint64_t counts[MISMATCH_KINDS];
	struct kept_here personal; /* files named .env */
	struct kept_here tracked_personal; /* those that git tracks, and other devices lack */
	struct kept_here excepted_personal; /* those that a shared line with "!" matches */
	struct kept_here copies; /* of ignored files (kept_copies.h), unless they are edited */
	struct kept_here backups; /* see fuse/ignore/backups.h */
	struct kept_here by_removed_rules; /* the path is that of the removed rule file */
	struct leftovers leftovers;
	uint64_t edition; /* of the rules */
	/* The ignored entries that hide a shared one, unless that is listed to be unshared. */
	struct kept_here hiding;
	bool is_complete; /* all entries have been compared */
	/* For each of the first entries, its kind in one byte, and two strings with their NULs: the
	 * path, and the repository that it splits or "".  The caller frees it, also on error. */
	struct wr entries;
};

/* Compare everything at and below a path.  ERR_NOENT if nothing is there. */
enum err unionfs_rules_list(struct unionfs *u, const char *path, struct mismatches *ret) MUST_USE;

/* Continue comparing the whole mount for at most max entries, and give the latest result.  stamp
 * identifies the state of the files, which is then compared only once, or is 0. */
void unionfs_rules_survey(struct unionfs *u, uint64_t max, uint64_t stamp, struct mismatches *ret);

/*
 * Share, or unshare, the entries at and below a path for which the rules say so.  It continues
 * after an entry that fails, and appends the first such path to *failed, with a NUL.
 *
 * ERR_STALE: the rules are not that edition.  ERR_INVAL: they do not apply in full, so nothing is
 * shared.  ERR_UNREACHABLE: contents are absent, and nothing was done.  ERR_EXIST: both trees have
 * the name.  ERR_BUSY: a database has a journal.  ERR_XDEV: a socket, or a file that has changed.
 */
enum err unionfs_rules_apply(struct unionfs *u, const char *path, bool share, uint64_t edition,
			     struct wr *failed) MUST_USE;

#endif
