/* SPDX-License-Identifier: MIT */
/*
 * pastops.h - requests for .peerfs and the past trees below it
 *
 * libfuse has one table of handlers for a session.  To keep the past out of every live handler, a
 * request for it is disguised as BMAP, which the kernel sends only to mounts on a block device.
 */
#ifndef PASTOPS_H
#define PASTOPS_H

#include "fuse/mount_impl.h"

/* Set up m->past, after m->nodes.  Call pastops_fini() also after ERR_NOMEM. */
enum err pastops_init(struct mount *m) MUST_USE;
void pastops_fini(struct mount *m);

/* If a raw request concerns the past, change it so that libfuse passes it to pastops_serve().  The
 * same thread must then process it. */
void pastops_divert(struct mount *m, void *request);

/* Answer a diverted request.  This is the handler for BMAP, whose arguments it ignores. */
void pastops_serve(fuse_req_t req, fuse_ino_t id, size_t blocksize, uint64_t index);

/* Answer a lookup in a live directory with a read-only node that the kernel must ask for again. */
void pastops_reply_uncached(fuse_req_t req, const struct pastnode *node);

#endif
