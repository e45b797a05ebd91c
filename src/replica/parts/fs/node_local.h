/* SPDX-License-Identifier: MIT */
/* node_local.h - file-system events */
#ifndef NODE_LOCAL_H
#define NODE_LOCAL_H

#include "replica/parts/core/part.h"

enum err node_local_on_tree(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_open(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_write(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_truncate(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_zero(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_copy(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_release(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_exited(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_sidecar(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_ignoring(struct node *n, struct event *ev) MUST_USE;
enum err node_local_finish(struct node *n, const struct event *ev) MUST_USE;

/* Call loads_list_running().  ret has room for LOADS_PROCESSES_MAX. */
uint32_t node_local_list_readers(struct node *n, const struct process_id *sibling, uint32_t *ret);

/* Call first_versions_get_entry(). */
bool node_local_get_fill_entry(struct node *n, uint32_t index, struct inode_id *ret);

extern const struct part node_local_part;

#endif
