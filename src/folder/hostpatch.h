/* SPDX-License-Identifier: MIT */
/*
 * hostpatch.h - make a patch of a block, and rebuild a block from a patch (codec/patch_wire.h)
 *
 * Both read and decrypt the bases, so call them on a thread of the pool, without the lock.
 */
#ifndef PEERFS_HOSTPATCH_H
#define PEERFS_HOSTPATCH_H

#include "folder/host.h"

/* Append a WIRE_PATCH for a session to message.  Returns false if the whole block must be sent. */
bool hostpatch_make(struct host *h, uint64_t session, const struct patch_request *request,
		    struct bytes block, struct wr *message);
/* Put the block of a session's patch into the empty buffer ret.  Returns false, and leaves it
 * empty, unless the result has the id that the patch states. */
bool hostpatch_rebuild(struct host *h, uint64_t session, const struct patch *patch, struct wr *ret);

#endif
