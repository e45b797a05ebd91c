/* SPDX-License-Identifier: MIT */
/* plan_context.h - the replica that a plan reads, and how a long search lets others run */
#ifndef PEERFS_PLAN_CONTEXT_H
#define PEERFS_PLAN_CONTEXT_H

#include "replica/node.h"

#define PLAN_DEPTH_MAX 2048 /* levels of a walk through the history */

/* The caller of a function that takes a context holds the folder lock. */
struct plan_context {
	struct node *node;
	void (*yield)(void *arg); /* releases the lock for a moment; may be NULL */
	void *arg;
};

/* Return the tree.  Do not keep the pointer across plan_context_yield(). */
static inline struct view *plan_context_view(const struct plan_context *cx)
{
	return node_view(cx->node);
}

/* Let other steps run.  The tree may have changed afterwards. */
static inline void plan_context_yield(const struct plan_context *cx)
{
	if (cx->yield)
		cx->yield(cx->arg);
}

#endif
