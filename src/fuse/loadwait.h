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

/* Call process() for the thread's current request until its reply has not been withheld. */
void loadwait_process(struct mount *m, const struct fuse_buf *request,
		      void (*process)(struct mount *m, const struct fuse_buf *request));

/* Call fuse_reply_err(), unless the reply must be withheld.  Either way, req is freed. */
int loadwait_reply(fuse_req_t req, int error);

/* Let the waiting requests fail, so that the mount can stop.  Call this without any lock. */
void loadwait_stop(struct mount *m);

#endif
