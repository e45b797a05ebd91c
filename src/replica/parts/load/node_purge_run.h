/* SPDX-License-Identifier: MIT */
/* node_purge_run.h - erase the history of files on every member */
#ifndef NODE_PURGE_RUN_H
#define NODE_PURGE_RUN_H

#include "replica/parts/core/part.h"
#include "replica/parts/floor/node_purge.h"

uint64_t node_purge_run_deadline(const struct node *n);
enum err node_purge_run_on_event(struct node *n, struct event *ev) MUST_USE; /* EV_PURGE */

extern const struct part node_purge_run_part;

#endif
