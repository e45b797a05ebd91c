/* SPDX-License-Identifier: MIT */
/* handles.h - requests on contents: open, create, read, write, truncate, fsync, release */
#ifndef HANDLES_H
#define HANDLES_H

#include "fuse/mount_impl.h"

void handles_open(fuse_req_t req, fuse_ino_t nodeid, struct fuse_file_info *fi);
/* The answer to an open that has succeeded; any thread. */
void handles_opened(fuse_req_t req, const struct fuse_file_info *fi);
void handles_create(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode,
		    struct fuse_file_info *fi);
void handles_read(fuse_req_t req, fuse_ino_t nodeid, size_t size, off_t off,
		  struct fuse_file_info *fi);
void handles_write(fuse_req_t req, fuse_ino_t nodeid, const char *buf, size_t size, off_t off,
		   struct fuse_file_info *fi);
void handles_ioctl(fuse_req_t req, fuse_ino_t nodeid, unsigned command, void *arg,
		   struct fuse_file_info *fi, unsigned flags, const void *in, size_t in_len,
		   size_t out_len);
void handles_release(fuse_req_t req, fuse_ino_t nodeid, struct fuse_file_info *fi);
void handles_fsync(fuse_req_t req, fuse_ino_t nodeid, int datasync, struct fuse_file_info *fi);
void handles_fallocate(fuse_req_t req, fuse_ino_t nodeid, int mode, off_t off, off_t len,
		       struct fuse_file_info *fi);
void handles_seek(fuse_req_t req, fuse_ino_t nodeid, off_t off, int whence,
		  struct fuse_file_info *fi);
/* Answer the same request for an open past version, which has this size. */
void handles_seek_version(fuse_req_t req, struct nodes_file file, uint64_t size, uint64_t off,
			  int whence);
void handles_copy(fuse_req_t req, fuse_ino_t from, off_t from_off, struct fuse_file_info *from_fi,
		  fuse_ino_t to, off_t to_off, struct fuse_file_info *to_fi, size_t len, int flags);

/* Somebody changes the contents of k: setuid and setgid bits and capabilities go, as for root or
 * not.  file: of the handle, or 0. */
enum err handles_drop_privileges(fuse_req_t req, const struct known *k, uint64_t file,
				 bool *plain) MUST_USE;
/* What open and create have opened; close it. */
struct handle *handles_of(struct mount *m, const struct fuse_file_info *fi);
/* Return ERR_IO if earlier writes through a handle may have been discarded.  A later change or
 * flush must then fail, or the file would have a gap that its writer never hears of. */
enum err handles_check_writes(const struct handle *h) MUST_USE;
void handles_close(struct mount *m, struct handle *h);
/* Give k that size, through an open file or (0) by its name; the errors of EV_TRUNCATE. */
enum err handles_truncate(fuse_req_t req, const struct known *k, uint64_t file,
			  uint64_t size) MUST_USE;

#endif
