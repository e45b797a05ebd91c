/* SPDX-License-Identifier: MIT */
/*
 * gitfiles.h - let codec/gitwork.h find and read the files that a mount shows
 *
 * Use the result without the lock of the trees.  Nothing waits for the network: a file that is not
 * on this device cannot be read.  Files outside the folder are absent.
 */
#ifndef PEERFS_GITFILES_H
#define PEERFS_GITFILES_H

#include "codec/gitwork.h"
#include "fuse/ignore/trees.h"

struct gitfiles {
	struct trees *trees;
	struct inode_id root; /* where the paths start */
	bool fetches; /* Ask the other devices for a file that cannot be read. */
};

/* Return a reader for one question.  A file may change without a new version, so its caches must
 * not serve another question. */
struct gitwork gitfiles_open(struct gitfiles *files);

#endif
