/* SPDX-License-Identifier: MIT */
/*
 * journals.h - recognise SQLite's journal files, and tie them to the version that their user has
 * open
 *
 * Call all functions from a request's thread, without unionfs_lock().
 */
#ifndef JOURNALS_H
#define JOURNALS_H

#include "fuse/mount_impl.h"

struct journals_use {
	int flags; /* of open(2); set by the caller, who zeroes the rest */
	struct inode_id entered; /* the database that stays on its version, or {0, 0} */
};

/*
 * Prepare the creation of name in dir.  If it is a journal file, set ev->make.sidecar and
 * ev->make.database.  Return an error if the caller must not have this journal, because it has
 * another file or another version open than the one that the journal would belong to.
 */
enum err journals_before_create(struct mount *m, uint64_t dir_nodeid, const char *name,
				struct event *ev, struct journals_use *use) MUST_USE;

/* The same before a file is opened.  ERR_STALE makes the kernel look the name up again. */
enum err journals_before_open(struct mount *m, struct inode_id inode,
			      struct journals_use *use) MUST_USE;

/* Call this after either of the two, once the file is open or the attempt has failed. */
void journals_end_use(struct mount *m, struct journals_use *use);

/* Return ERR_BUSY if the caller would remove the journal of another database or version than the
 * one that it has open.  SQLite removes journals by name. */
enum err journals_before_unlink(struct mount *m, struct inode_id dir, struct bytes name) MUST_USE;

/*
 * Note that a program has closed a file that it wrote, or given a file a new name.  If that
 * completes a pair of a database and an ordinary journal file, the journal becomes a sidecar.
 */
void journals_after_write(struct mount *m, struct inode_id inode);
void journals_after_naming(struct mount *m, struct inode_id dir, struct bytes name);

#endif
