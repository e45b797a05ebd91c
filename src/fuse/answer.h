/* SPDX-License-Identifier: MIT */
/* answer.h - attributes, entries and errors as the kernel wants them */
#ifndef ANSWER_H
#define ANSWER_H

#include "fuse/mount_impl.h"

void answer_error(fuse_req_t req, enum err e);
/* An operation on names in these directories is over.  If nobody waits for the answer, the kernel
 * does not know that it was done. */
void answer_changed(fuse_req_t req, enum err e, uint64_t dir_nodeid, uint64_t other_nodeid);

/* Return the bits of st_mode for a type. */
mode_t answer_type_mode(enum inode_type t);
/* Convert attributes to what stat(2) shows on this mount. */
void answer_fill(const struct mount *m, uint64_t ino, const struct node_stat *s, struct stat *ret);
/* Return true if an inode's recorded owner applies.  With only others = yes, it must have been
 * created on this device, because the user IDs of another mean nothing here.  Call it under the
 * lock. */
bool answer_shows_owner(struct mount *m, struct inode_id inode);

/* A name from the kernel as bytes: ERR_NAMETOOLONG, ERR_INVAL. */
enum err answer_name(const char *name, struct bytes *ret) MUST_USE;
/* A node id from the kernel: ERR_STALE when it means nothing. */
enum err answer_node(struct mount *m, fuse_ino_t nodeid, struct known *ret) MUST_USE;

/*
 * The set-id bits that go when the requester changes the owner or, not being root, the contents of
 * what is.  Asks /proc for his groups: not under a lock.
 */
mode_t answer_set_ids(fuse_req_t req, const struct stat *is);
/*
 * Under the host's lock.  stat: attributes of k as its open handles, or new ones, see it; ERR_STALE
 * when nothing is left of it.  tell: name in dir is inode, which the kernel is about to learn: an
 * entry for it, counted and noted.
 */
enum err answer_stat(struct mount *m, const struct known *k, struct stat *ret) MUST_USE;
/* Return event.program for the current request. */
uint64_t answer_program(struct mount *m);
/* Return event.caller for the current request. */
struct process_id answer_caller(struct mount *m);
/* Show a file that another device has claimed as read-only, and give tar the ctime that it needs.
 * Call it for each reply that the kernel may cache.  Return the lifetime of *st. */
double answer_protect(struct mount *m, struct inode_id inode, struct stat *st);
enum err answer_tell(struct mount *m, uint64_t dir_nodeid, struct bytes name, struct inode_id inode,
		     struct fuse_entry_param *ret) MUST_USE;
/* What dir shows as name, and tell.  ERR_STALE when dir itself is gone. */
enum err answer_lookup(struct mount *m, const struct known *dir, struct bytes name,
		       struct fuse_entry_param *ret) MUST_USE;
/* An error of an operation in dir: ERR_STALE instead of "not there" when dir itself is gone. */
enum err answer_dir_error(struct mount *m, const struct known *dir, enum err e) MUST_USE;

/* Without the lock: give the entry; if the kernel does not take it, it is taken back. */
void answer_entry(fuse_req_t req, uint64_t dir_nodeid, struct bytes name,
		  const struct fuse_entry_param *e);
/* Undo the bookkeeping of an entry whose reply did not reach the kernel. */
void answer_entry_lost(struct mount *m, uint64_t dir_nodeid, struct bytes name, uint64_t nodeid);
/* After an operation of this mount made name in dir lead to inode.  Plain data: the request holds
 * dir only until it is answered. */
struct answer_made {
	struct inode_id dir, inode;
	uint64_t dir_nodeid;
	struct bytes name; /* borrowed from the request's bytes */
	bool undone; /* somebody else changed the name since: the kernel must not keep it */
};
enum err answer_tell_made(struct mount *m, struct answer_made *made,
			  struct fuse_entry_param *ret) MUST_USE;
void answer_settle(struct mount *m, const struct answer_made *made); /* once it is answered */
/* All three.  lasting: the kernel may keep the attributes. */
void answer_made(fuse_req_t req, struct answer_made *made, bool lasting);

#endif
