/* SPDX-License-Identifier: MIT */
/* node_copied.h - whether other keepers have a file, so that its download may be postponed */
#ifndef PEERFS_NODE_COPIED_H
#define PEERFS_NODE_COPIED_H

#include "replica/node.h"

/* Return true if as many other keepers have a file as the folder wants copies.  The file {0, 0}
 * means an old version.  This is no reason to give up a copy. */
bool node_copied_elsewhere(struct node *n, struct inode_id file);

#endif
