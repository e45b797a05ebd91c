/* SPDX-License-Identifier: MIT */
/* node_in_use.h - complete the files that programs keep open, so that they also open offline */
#ifndef NODE_IN_USE_H
#define NODE_IN_USE_H

#include "replica/node.h"

/* Return true if a file lacks contents, so that its use is worth following. */
bool node_in_use_is_wanted(struct node *n, struct inode_id file);

/* Follow a file number of EV_OPEN, which a program that may fetch has opened. */
void node_in_use_follow(struct node *n, uint64_t file);

/* Return the number of files whose completion is in progress. */
uint32_t node_in_use_count_fetching(const struct node *n);

/* Returns the errors of working_set_complete(). */
enum err node_in_use_tick(struct node *n) MUST_USE;
uint64_t node_in_use_deadline(const struct node *n);

#endif
