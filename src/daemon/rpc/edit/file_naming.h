/* SPDX-License-Identifier: MIT */
/*
 * file_naming.h - give a complete upload its name
 *
 * With "keep_both", it takes the first free numbered name, unless an earlier one has the same
 * contents.  A repeated request thus makes no duplicate, also after a restart.
 */
#ifndef PEERFS_FILE_NAMING_H
#define PEERFS_FILE_NAMING_H

#include "daemon/rpc/edit/edit.h"

constexpr uint32_t FILE_NAMING_BUFFER_BYTES = 1U << 20;

enum if_taken { TAKEN_FAIL, TAKEN_REPLACE, TAKEN_KEEP_BOTH };

struct file_naming { /* an open file that has no name yet */
	struct edit *edit; /* the name that the request asks for */
	enum if_taken if_taken; /* what to do if that name is in use */
	struct inode_id inode;
	uint64_t file, size;
	const char *temporary; /* an unused name, from which it is renamed over another file */
	uint8_t *buffer; /* of FILE_NAMING_BUFFER_BYTES, for comparing it with other files */
};

/* Return the stamp of an entry that exists, as a new string. */
json_t *file_naming_stamp(const struct edit *edit);

/* Check that the file may be replaced, and that it still has the request's "stamp", if any.  It
 * needs the lock, and suits host_step_if(). */
enum err file_naming_check_replace(void *arg, struct node *n) MUST_USE;

/* Give the file its name.  With TAKEN_KEEP_BOTH, the request's result gets "name_hex" if the name
 * is numbered, and "duplicate" if the file was not needed. */
enum err file_naming_give(const struct file_naming *upload) MUST_USE;

#endif
