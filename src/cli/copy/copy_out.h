/* SPDX-License-Identifier: MIT */
/*
 * copy_out.h - write entries of a folder to another file system
 *
 * A copy keeps holes, hard links, mode, time and user.* attributes, and where that is allowed its
 * owner and ACLs.  It gets no privileges: what another member marked as set-user-ID must not act
 * for root here.  Nothing is overwritten.  The functions return 0 or an errno value.
 */
#ifndef COPY_OUT_H
#define COPY_OUT_H

#include "base/map.h"
#include "config/exits.h"
#include "replica/tree/shown.h"
#include <sys/types.h>

struct copy_out_file {
	int fd;
	uint64_t size; /* the end of the last write; raise it if a hole follows */
};

struct copy_out {
	int dir; /* paths are relative to it */
	bool as_root; /* the destination is root's, although the source is not (os/caller.h) */
	int (*fill)(void *arg, struct copy_out_file *file); /* write the current entry's contents */
	void *arg;
	const char *failed_to; /* after an error: a verb for "cannot %s PATH" */
	struct map *links; /* link_id -> path of the first name */
	uint64_t incomplete; /* entries that have lost an attribute */
};

struct copy_out_entry {
	const char *path, *target;
	struct view_attr attr;
	struct bytes link_id; /* entries with the same one become hard links; or empty */
	struct bytes xattrs; /* codec/xattr_list.h */
	bool lacks_xattrs; /* the list is incomplete */
};

/* Create an entry.  A directory stays private until copy_out_finish_dir(). */
int copy_out_create(struct copy_out *c, const struct copy_out_entry *e);
/* Set the attributes of a directory, once it has all its entries. */
int copy_out_finish_dir(struct copy_out *c, const struct copy_out_entry *e);
/* Write to a struct copy_out_file, and leave holes for blocks of zeros. */
int copy_out_write(void *file, off_t off, const uint8_t *at, size_t len);
/* Make a copy durable, or report why not.  Open its directory before the first write. */
enum exits copy_out_flush(int dir, const char *path);
/* Warn about lost attributes, and free the memory. */
void copy_out_end(struct copy_out *c);

#endif
