/* SPDX-License-Identifier: MIT */
/*
 * exchange_git.h - what git says about the paths of a shared directory
 *
 * codec/gitwork.h reads git's files.  The repository may be above the shared directory, so the
 * paths of struct exchange_files are as that module takes them.
 *
 * The guest may edit .gitignore, so a file that he has touched can only add to the rules: it is
 * left out of the usual evaluation, and each text that it ever had is tried on top of that.
 */
#ifndef PEERFS_EXCHANGE_GIT_H
#define PEERFS_EXCHANGE_GIT_H

#include "codec/gitwork.h"
#include "exchange/exchange_base.h"

#define EXCHANGE_GIT_IGNORE GITWORK_IGNORE_NAME

struct exchange_files { /* of the original folder; the functions return false after a failure */
	void *arg;
	bool (*find)(void *arg, struct bytes path, struct exchange_entry *ret);
	bool (*read)(void *arg, struct bytes path, const struct exchange_entry *file,
		     struct wr *to);
	/* Tell the other shares of rules that the guest is about to replace. */
	bool (*keep)(void *arg, struct inode_id dir, struct bytes rules);
	/* Append the value of core.excludesFile, if the text of a repository's config sets it. */
	bool (*find_excludes)(struct bytes config, struct wr *to);
};

enum exchange_answer { EXCHANGE_NO, EXCHANGE_YES, EXCHANGE_UNKNOWN };

struct exchange_git;

/* The base must outlive the result. */
struct exchange_git *exchange_git_new(struct exchange_files files, struct exchange_base *base);
void exchange_git_free(struct exchange_git *git); /* accepts NULL */

/* Set the path of the shared directory, and the text of the user's global excludes file. */
void exchange_git_set_top(struct exchange_git *git, struct bytes top);
void exchange_git_set_global(struct exchange_git *git, struct bytes rules);

/* Set where the folder is mounted, or "".  Returns true if that is a change. */
bool exchange_git_set_mount(struct exchange_git *git, const char *mount);

/* Tell whether git or a .peerfsignore ignores a path, and git tracks nothing at or below it.  The
 * path is relative to the shared directory, as in the following functions. */
enum exchange_answer exchange_git_ignores(struct exchange_git *git, struct bytes path, bool is_dir);

/* Tell whether a directory stays in its work tree if it moves, and whether the rules outside it
 * then still ignore each path below it that they ignore now.  Those paths need not exist. */
enum exchange_answer exchange_git_keeps_rules(struct exchange_git *git, struct bytes from,
					      struct bytes to);

/* Keep the rules of a directory before the guest changes them.  Returns false if they cannot be
 * read or kept. */
bool exchange_git_keep_rules(struct exchange_git *git, struct bytes dir);

/* Add rules that a share of the same folder has kept from its guest.  The text is not empty. */
void exchange_git_adopt_rules(struct exchange_git *git, struct inode_id dir, struct bytes rules);

/* Append the branch of the work tree that has a directory, or "HEAD" if that is detached.  Returns
 * EXCHANGE_NO if there is no work tree. */
enum exchange_answer exchange_git_branch(struct exchange_git *git, struct bytes dir, struct wr *to);

/* Return true if a directory is in a work tree, or at or below a build file. */
bool exchange_git_is_project(struct exchange_git *git, struct bytes dir);

#endif
