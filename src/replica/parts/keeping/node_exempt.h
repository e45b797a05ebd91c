/* SPDX-License-Identifier: MIT */
/* node_exempt.h - the files that the default limit of the cache neither evicts nor counts */
#ifndef PEERFS_NODE_EXEMPT_H
#define PEERFS_NODE_EXEMPT_H

#include "replica/parts/core/part.h"

/* Return true if "peerfs fetch" has asked for a file within the last day. */
bool node_exempt_is_fetched(struct node *n, struct inode_id file);

/* Return true if this device wrote a file, and fewer than two living keepers have it. */
bool node_exempt_is_original(struct node *n, struct inode_id file);

/* Return true if one of those two applies.  node_exempt_has_lapsed() reports when it may end. */
bool node_exempt_applies(struct node *n, struct inode_id file);

/* Return true if an exemption may have ended since the last call.  Call it in each step. */
bool node_exempt_has_lapsed(struct node *n, const struct event *ev);

/* Record that "peerfs fetch" has come to a file.  Errors are those of the index. */
enum err node_exempt_note_fetch(struct node *n, struct inode_id file) MUST_USE;

/* Record that a file is opened or prefetched.  Errors are those of the index. */
enum err node_exempt_note_use(struct node *n, struct inode_id file) MUST_USE;

#endif
