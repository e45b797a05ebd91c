/* SPDX-License-Identifier: MIT */
/*
 * tracked.h - find the tracked files that a built-in rule could keep on this device
 *
 * These are the files in directories with a build tool's name, and those with the name of a .env.
 *
 * The caller serializes the calls, and does not hold the lock of the trees.
 */
#ifndef TRACKED_H
#define TRACKED_H

#include "base/rd.h"
#include "fuse/ignore/trees.h"

/* A cache of what the indexes say.  A zeroed struct is empty. */
struct tracked {
	struct tracked_index {
		struct inode_id inode;
		struct dot version;
		uint64_t size;
		int64_t mtime_ns;
		struct wr files; /* for tracked_next(); most repositories have none */
		struct inode_id git_dir;
		bool is_damaged; /* so files may lack some */
	} slots[127]; /* by git directory */
};

void tracked_fini(struct tracked *cache);

/* List such files of the index of a git directory.  The bytes are valid until the next call. */
struct bytes tracked_list(struct tracked *cache, struct trees *t, struct inode_id git_dir);

/* Like tracked_list(), but if the index is gone, list the last one that is still in the cache. */
struct bytes tracked_list_last(struct tracked *cache, struct trees *t, struct inode_id git_dir);

/* Return true if a git directory has an index that can be read, and that certainly lacks a file.
 * The path has slashes. */
bool tracked_lacks(struct tracked *cache, struct trees *t, struct inode_id git_dir,
		   const char *path);

/* Append a list of the index's files that have one of some names, each of which ends with a NUL.
 * This uses no cache, and needs no serialization. */
void tracked_list_named(struct trees *t, struct inode_id git_dir, struct bytes names,
			struct wr *files);

struct tracked_file {
	const char *path; /* with slashes */
	struct bytes id; /* this and ino are as in struct gitindex_entry */
	uint32_t ino;
};

/* Read a file of such a list.  Returns false at its end. */
bool tracked_next(struct rd *list, struct tracked_file *ret);

/* Return true if the index of a git directory has a path, or a file below it.  The path starts at
 * the top of the work tree, and is as ignore_match() takes it.  An index that is not on this device
 * has no paths. */
bool tracked_has(struct tracked *cache, struct trees *t, struct inode_id git_dir,
		 struct bytes path);

#endif
