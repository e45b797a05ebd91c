/* SPDX-License-Identifier: MIT */
/*
 * node_plain.h - what the replica knows about a file whose contents are in a plain file
 *
 * For the replica such a file is one large hole, with an extended attribute that holds the number
 * of the plain file.  folder/plain.h describes the rest.  Call these functions under the lock.
 */
#ifndef NODE_PLAIN_H
#define NODE_PLAIN_H

#include "replica/node.h"

/* Programs can neither list nor set a key outside the namespaces of xattr(7). */
#define NODE_PLAIN_KEY "peerfs.plain"

/* Return the inode of an open file, or {0, 0}. */
struct inode_id node_plain_inode(struct node *n, uint64_t file);

/* Find the number of an inode's plain file.  *ret is 0 if it has none, or if the inode is unknown.
 * Returns ERR_DAMAGED, and the errors of the index. */
enum err node_plain_number(struct node *n, struct inode_id inode, uint64_t *ret) MUST_USE;

/* Return true if an inode has no name and is not open.  Returns false if that cannot be read. */
bool node_plain_is_orphan(struct node *n, struct inode_id inode);

#endif
