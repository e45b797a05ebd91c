/* SPDX-License-Identifier: MIT */
/* batches.h - create the small files of an adoption in batches (mount/import_batch.h) */
#ifndef PEERFS_BATCHES_H
#define PEERFS_BATCHES_H

#include "fuse/mount_impl.h"

struct batches *batches_new(struct mount *m); /* returns NULL without memory */

/* Discard the files of all batches.  No request may be running.  Both functions accept NULL. */
void batches_stop(struct batches *all);
void batches_free(struct batches *all);

/* Answer an ioctl on an open file, and return true, if it is one of a batch. */
bool batches_ioctl(struct batches *all, fuse_req_t req, const struct handle *h, unsigned command,
		   struct bytes in);

/* Answer a write, and return true, if the file is the carrier of a batch. */
bool batches_write(struct batches *all, fuse_req_t req, const struct handle *h, uint64_t off,
		   struct bytes data);

/* End the batch of a file that is being released, if it has one. */
void batches_release(struct batches *all, const struct handle *h);

#endif
