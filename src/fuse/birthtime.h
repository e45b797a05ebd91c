/* SPDX-License-Identifier: MIT */
/*
 * birthtime.h - answer STATX, which is GETATTR with a creation time
 *
 * libfuse knows that request only from 3.18, and not in every build.  So it gets a marked GETATTR
 * instead, and every handler of GETATTR replies with birthtime_reply().
 */
#ifndef BIRTHTIME_H
#define BIRTHTIME_H

#include "fuse/mount_impl.h"

/* Turn a STATX request into a marked GETATTR. */
void birthtime_translate(struct fuse_buf *request);

/* Return an inode's creation time in nanoseconds, or 0 if it has none or the current request does
 * not ask for it.  The caller holds the lock of the union. */
int64_t birthtime_of(struct mount *m, struct inode_id inode);

/* Make an event that sets VIRTUAL_XATTR_CREATED store the time under its hidden key.  Returns
 * ERR_INVAL if the value is no time. */
enum err birthtime_store(struct event *ev) MUST_USE;

/* Return the attribute that gives a new inode a creation time.  It borrows value. */
#define BIRTHTIME_VALUE_BYTES 8
struct attr_value birthtime_attribute(int64_t birth_ns, uint8_t value[BIRTHTIME_VALUE_BYTES]);

/* Reply to the current GETATTR in the form that the kernel has asked for.  If birth_ns is 0, the
 * modification time replaces it: without any, programs would show 1970. */
void birthtime_reply(fuse_req_t req, const struct stat *st, int64_t birth_ns, double timeout);

#endif
