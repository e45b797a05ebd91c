/* SPDX-License-Identifier: MIT */
/* tour.h - every entry of a folder's tree, by its path; the lock is held for one at a time */
#ifndef TOUR_H
#define TOUR_H

#include "folder/host.h"
#include "os/paths.h"

struct tour_item {
	char path[PATHS_ENTRY_MAX]; /* below the root, which is "" */
	struct inode_id inode, file; /* as in struct shown */
	struct view_attr a; /* but for what is borrowed */
	char target[SYMLINK_BYTES_MAX + 1];
	uint64_t size;
};
struct tour_visitor { /* called without the lock */
	void *arg;
	void (*entry)(void *arg, const struct tour_item *e); /* a directory before what is in it */
	void (*left)(void *arg, const char *path,
		     const struct view_attr *a); /* it is done; or NULL */
	void (*skipped)(void *arg, const char *path); /* the beginning of one that is too long */
	struct inode_id below; /* the directory that is taken for the root; {0, 0}: the root */
	const char *from; /* skip the entries before this path, which need not exist; or NULL */
	bool with_journals; /* also the journal files of SQLite databases: node_next() */
	bool skips_files; /* visit directories alone, and read no other entry */
	const struct map *only; /* the directories to enter, by ids_key(); NULL: all */
	const bool *stop; /* it ends when this is set; or NULL */
};
/* Those that are skipped are added to *skipped.  ERR_NOMEM, and those of view_next(). */
enum err tour(struct host *h, const struct tour_visitor *v, uint64_t *skipped) MUST_USE;

#endif
