/* SPDX-License-Identifier: MIT */
/*
 * kept_copies.h - keep a copy of a small ignored file on this device, if its name shows it to be
 * one
 *
 * Call these functions without the lock of the trees.
 */
#ifndef PEERFS_KEPT_COPIES_H
#define PEERFS_KEPT_COPIES_H

#include "fuse/ignore/rules.h"

struct unionfs;

struct kept_copies *kept_copies_new(void); /* returns NULL if memory runs out */
void kept_copies_free(struct kept_copies *k); /* accepts NULL */

/* ---- for requests ---- */

/* Note an operation on names before it is executed, and after it has succeeded. */
void kept_copies_before_naming(struct unionfs *u, const struct event *ev);
void kept_copies_after_naming(struct unionfs *u, const struct event *ev);

/* Note that a program has opened a file for writing. */
void kept_copies_opened(struct unionfs *u, struct inode_id file);

/* Note a write before it is answered.  This may move the file, with its handles. */
void kept_copies_written(struct unionfs *u, struct inode_id file);

/* ---- queries ---- */

enum kept_kind {
	KEPT_NONE, /* The file is shared, or the rules decide about it. */
	KEPT_BACKUP, /* It is an ignored file that was renamed (backups.h). */
	KEPT_COPY,
};

/* Return why an existing file stays on this device although no rule ignores its name. */
enum kept_kind kept_copies_judge(struct unionfs *u, struct inode_id file, struct bytes name,
				 const struct ruling *ruling);

/* Return true if the file at a path is a kept copy that has been edited, and so may be the only
 * copy of somebody's work. */
bool kept_copies_is_edited(struct unionfs *u, struct inode_id file, struct bytes path);

/* Return false if the mount certainly has no kept copy.  That answer is cached. */
bool kept_copies_may_exist(struct unionfs *u);

/* Append the names of the kept copies in the work tree of a git directory, each with a NUL. */
void kept_copies_list(struct unionfs *u, struct inode_id git_dir, struct wr *names);

#endif
