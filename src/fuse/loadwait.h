/* SPDX-License-Identifier: MIT */
/*
 * loadwait.h - repeat the requests that are refused while a checkpoint is loaded
 *
 * A handler replies with EROFS as usual.  That reply is withheld from the kernel, and the request
 * is processed again after the load (folder/hostload.h).  So the thread waits without any lock.
 */
#ifndef LOADWAIT_H
#define LOADWAIT_H

#include "fuse/mount_impl.h"

struct fuse_out_header;

/* Call process() for the thread's current request until its reply has not been withheld. */
void loadwait_process(struct mount *m, const struct fuse_buf *request,
		      void (*process)(struct mount *m, const struct fuse_buf *request));

/* Return true if a reply that the calling thread is about to write must be withheld. */
bool loadwait_withholds(struct mount *m, const struct fuse_out_header *reply);

/* Let the waiting requests fail, so that the mount can stop.  Call this without any lock. */
void loadwait_stop(struct mount *m);

#endif
