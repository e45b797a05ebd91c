/* SPDX-License-Identifier: MIT */
/* node_promise.h - when this device promises as a keeper, and what */
#ifndef PEERFS_NODE_PROMISE_H
#define PEERFS_NODE_PROMISE_H

#include "replica/parts/core/part.h"

/* Read the last promise from the index, before all kept files are examined again. */
void node_promise_load(struct node *n);
/* Make another promise due, although the files are the same. */
void node_promise_renew(struct node *n);
void node_promise_fini(struct node *n);

/* Make the promise that is due, if any.  The caller must trust the tree.  Returns ERR_NOMEM or
 * ERR_IO. */
enum err node_promise_tick(struct node *n) MUST_USE;
uint64_t node_promise_deadline(const struct node *n);

#endif
