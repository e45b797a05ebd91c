/* SPDX-License-Identifier: MIT */
/*
 * pastopen.h - open files and directories of past trees
 *
 * An open file keeps its version open in the replica, so the collector leaves its blocks alone.
 * Handles end with the daemon.  A handle that an earlier daemon gave out gets ESTALE.
 *
 * Each function that takes a request answers it.
 */
#ifndef PASTOPEN_H
#define PASTOPEN_H

#include "fuse/mount_impl.h"
#include <linux/fuse.h>

/* Return true if a file handle is one of this module's, from this daemon or an earlier one. */
static inline bool pastopen_is_handle(uint64_t fh)
{
	return fh >> 63;
}

struct pastopen *pastopen_new(void); /* NULL: no memory */
/* Answer the opens that are being delayed, and close all handles.  No request may be running. */
void pastopen_stop(struct mount *m);
void pastopen_free(struct pastopen *p); /* accepts NULL */

/* Open a file or directory for reading. */
void pastopen_open(fuse_req_t req, uint64_t id, const struct pastnode *node);
void pastopen_read(fuse_req_t req, const struct fuse_read_in *in);
void pastopen_readdir(fuse_req_t req, const struct fuse_read_in *in, bool plus);
void pastopen_seek(fuse_req_t req, const struct fuse_lseek_in *in);
void pastopen_release(fuse_req_t req, uint64_t fh);

#endif
