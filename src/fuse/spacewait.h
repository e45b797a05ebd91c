/* SPDX-License-Identifier: MIT */
/*
 * spacewait.h - writes that wait until a keeper's confirmations have freed disk space
 *
 * Such a request is copied and processed again later, so it occupies no request thread and holds no
 * lock.  folder/hostspace.h decides how long it waits.
 */
#ifndef PEERFS_SPACEWAIT_H
#define PEERFS_SPACEWAIT_H

#include "fuse/mount_impl.h"

/* process() is called for each request whose wait is over.  Returns NULL without memory. */
struct spacewait *spacewait_new(struct mount *m,
				void (*process)(void *m, const struct fuse_buf *request));

/* Return true if the thread's current request, which adds a range to a file, has begun to wait. The
 * handler must not have changed anything, and must then return without a reply. */
bool spacewait_defers(struct spacewait *s, fuse_req_t req, struct inode_id file, struct span range);

/* Process the waiting requests now, and defer no others.  Both functions accept NULL. */
void spacewait_stop(struct spacewait *s);
void spacewait_free(struct spacewait *s);

#endif
