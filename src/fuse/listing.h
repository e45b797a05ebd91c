/* SPDX-License-Identifier: MIT */
/* listing.h - requests on directories: open, read, sync, close */
#ifndef LISTING_H
#define LISTING_H

#include "fuse/mount_impl.h"

enum err listing_init(struct mount *m) MUST_USE; /* listing_fini() also when it fails */
/* Before the kernel is told of it. */
void listing_changed(struct mount *m, const struct change *c);
/* What an unmount in force left open; no request is being answered any more. */
void listing_fini(struct mount *m);
/* As nodes_hand_over() and nodes_take_over(). */
void listing_hand_over(const struct mount *m, struct wr *to);
enum err listing_take_over(struct mount *m, struct rd *r) MUST_USE;
void listing_open(fuse_req_t req, fuse_ino_t nodeid, struct fuse_file_info *fi);
void listing_read(fuse_req_t req, fuse_ino_t nodeid, size_t size, off_t off,
		  struct fuse_file_info *fi);
void listing_read_plus(fuse_req_t req, fuse_ino_t nodeid, size_t size, off_t off,
		       struct fuse_file_info *fi);
void listing_release(fuse_req_t req, fuse_ino_t nodeid, struct fuse_file_info *fi);
void listing_sync(fuse_req_t req, fuse_ino_t nodeid, int datasync, struct fuse_file_info *fi);
enum err listing_revive(struct mount *m) MUST_USE; /* the same from the ledger */

#endif
