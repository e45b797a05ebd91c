/* SPDX-License-Identifier: MIT */
/*
 * recreate.h - write a file back with its mode, owner, modification time and extended attributes
 *
 * Restore, reject, git repair, rescue and the conflict copies of drafts all describe the old inode
 * here.  They choose the contents, and give the result to local_make() or to recreate_copy().
 */
#ifndef RECREATE_H
#define RECREATE_H

#include "replica/tree/write/local.h"

/* The only hidden attributes that are written back.  They mark a directory that a guest has. */
#define RECREATE_MARK_PREFIX "peerfs.shared."

struct recreation { /* a zeroed struct is empty */
	struct inode_id id;
	struct make what;
	struct wr target, content, xattrs; /* the bytes that it borrows */
	struct wr excess; /* the list of the attributes that were over the limit */
	size_t xattr_bytes; /* the journal space for what.xattrs */
};
void recreate_fini(struct recreation *r);
#define auto_recreation __attribute__((cleanup(recreate_fini))) struct recreation

/*
 * Describe an inode of the tree or the history, except for a file's contents.  *ret must be empty.
 * xattr_limit is the journal space that the caller's step has for extended attributes.  They are
 * taken in the order of their keys, which puts ACLs before "user.".  Returns ERR_NOENT.
 */
enum err recreate_describe(struct view *v, struct inode_id id, size_t xattr_limit,
			   struct recreation *ret) MUST_USE;
/* Log a warning if attributes were over the limit.  Call it in a step. */
void recreate_warn(struct view *v, const struct recreation *r, struct bytes name);
/* Return true if an entry has the type, and the contents or link target, of a description. */
bool recreate_is_same(struct view *v, const struct shown *s, const struct make *what);

struct recreate_name {
	struct place beside; /* the location of the original */
	const char *device;
	uint64_t t; /* the timestamp of the version */
	struct inode_id salt; /* distinguishes the further names, if the first is taken */
	uint8_t buffer[NAME_BYTES_MAX];
};
/* Find a free conflict name.  *ret borrows from name->buffer.  Unless what is NULL, returns
 * ERR_EXIST if one of the names already has the same contents. */
enum err recreate_find_name(struct view *v, struct recreate_name *name, const struct make *what,
			    struct place *ret) MUST_USE;
/* Create a file under such a name, and list it as a conflict.  If that copy exists, succeed and
 * leave *ret unchanged. */
enum err recreate_copy(struct view *v, const struct emitter *emitter, struct recreate_name *name,
		       const struct make *what, struct inode_id *ret) MUST_USE;

#endif
