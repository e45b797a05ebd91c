/* SPDX-License-Identifier: MIT */
/*
 * node_single.h - find a file whose only copy is on one keeper
 *
 * Such a file proves that the folder is not safe.  The default limit of the cache needs that proof
 * before it evicts a second copy.
 */
#ifndef PEERFS_NODE_SINGLE_H
#define PEERFS_NODE_SINGLE_H

#include "replica/parts/core/part.h"

/* Return true if the file that was found or suggested last is still such a file.  This is cheap. */
bool node_single_is_known(struct node *n);

/* Suggest a file whose first blocks have just been evicted.  No search may be running. */
void node_single_suggest(struct node *n, struct inode_id file);

/* Begin a search of the whole tree. */
void node_single_begin(struct node *n);

/* Do a bounded part of the search.  Returns ERR_OK if it has found a file, ERR_NOENT if there is
 * none, ERR_AGAIN if it must be called again, or an error of the index. */
enum err node_single_search(struct node *n) MUST_USE;

#endif
