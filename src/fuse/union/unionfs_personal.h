/* SPDX-License-Identifier: MIT */
/*
 * unionfs_personal.h - give each save of a personal file (envfile.h) a sealed copy
 *
 * Call these functions without the folder lock.  No request fails because a copy cannot be made.
 * That is tried again in the background, and "status" names the file meanwhile.
 */
#ifndef PEERFS_UNIONFS_PERSONAL_H
#define PEERFS_UNIONFS_PERSONAL_H

#include "base/err.h"
#include "base/ids.h"

struct change;
struct host;
struct unionfs;

/* ---- for requests ---- */

/* Seal an inode, or the file with a name, if it is personal and has changed.  The kernel reports
 * the end of a save late, so call these also before a file is opened for writing or removed. */
void unionfs_personal_save(struct unionfs *u, struct inode_id file);
void unionfs_personal_save_named(struct unionfs *u, struct inode_id dir, struct bytes name);

/* Note that a file has been removed or renamed. */
void unionfs_personal_removed(struct unionfs *u, struct inode_id dir, struct bytes name);
void unionfs_personal_renamed(struct unionfs *u, struct inode_id from_dir, struct bytes from,
			      struct inode_id to_dir, struct bytes to);

/* ---- for the thread of the rules ---- */

/* Note a change of the shared tree.  Unlike the others, this is called under the folder lock. */
void unionfs_personal_changed(struct unionfs *u, const struct change *c);

/* Do the work that such changes, a failure or the start have made due.  Returns false if some
 * remains. */
bool unionfs_personal_tend(struct unionfs *u);

/* ---- for control threads; paths are relative to the root ---- */

enum personal_risk { /* why a file would be lost with this computer */
		     PERSONAL_NO_READER,
		     PERSONAL_TOO_LARGE,
		     PERSONAL_PATH_TOO_LONG,
		     PERSONAL_READ_ONLY,
		     PERSONAL_FAILED,
		     PERSONAL_EDITED_COPY, /* It is no personal file: see kept_copies.h. */
		     PERSONAL_RISKS
};

struct personal_report {
	struct personal_risky {
		uint64_t count;
		char path[1024]; /* of the first; cut if longer */
		enum err error;
	} risks[PERSONAL_RISKS];
};

/* Seal the files at and below a path that lack a present copy, and count those at risk. */
enum err unionfs_personal_update(struct unionfs *u, const char *path,
				 struct personal_report *ret) MUST_USE;

/* Do the same for a folder that is not mounted.  This opens its ignored files, so the caller must
 * keep it from being mounted. */
enum err unionfs_personal_update_unmounted(struct host *h, const char *path,
					   struct personal_report *ret) MUST_USE;

struct personal_entry {
	bool is_ignored_name; /* A file that is written there stays on this computer. */
	bool is_ignored_file; /* One exists. */
	bool is_sealed; /* It has contents, and a copy of them. */
	bool is_empty;
	struct hash contents; /* the hash of that file */
};

/* Describe a path, after sealing its file if that is due. */
struct personal_entry unionfs_personal_examine(struct unionfs *u, const char *path);

#endif
