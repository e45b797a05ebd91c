/* SPDX-License-Identifier: MIT */
/* node_purge_run.h - erase the history of files on every member: the hooks for node_parts.c */
#ifndef NODE_PURGE_RUN_H
#define NODE_PURGE_RUN_H

#include "replica/node_purge.h"

enum err node_purge_run_load(struct node *n) MUST_USE;
enum err node_purge_run_tick(struct node *n) MUST_USE;
enum err node_purge_run_end_step(struct node *n, const struct event *ev) MUST_USE;
uint64_t node_purge_run_deadline(const struct node *n);
enum err node_purge_run_on_event(struct node *n, struct event *ev) MUST_USE; /* EV_PURGE */

#endif
