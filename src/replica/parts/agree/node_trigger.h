/* SPDX-License-Identifier: MIT */
/*
 * node_trigger.h - when an admin makes a checkpoint
 *
 * One is wanted when the log has outgrown the tree, a user asks for it, or a purge is pending.  It
 * is due once all members have acknowledged the changes up to that moment.
 */
#ifndef NODE_TRIGGER_H
#define NODE_TRIGGER_H

#include "base/vector.h"

struct node;

struct node_trigger { /* a zeroed struct is valid */
	bool wants, has_request;
	bool has_waited; /* once already, for a purge */
	uint64_t wanted_t; /* the checkpoint must have the own records up to this timestamp */
	const struct vector *wanted; /* and so these bundles; NULL: not known yet; owned */
	uint64_t rest_usec; /* none is wanted without a request before this time */
};

void node_trigger_request(struct node_trigger *t, struct node *n);
void node_trigger_cancel(struct node_trigger *t); /* it also frees */
/*
 * Set *seen if a checkpoint is due now, and otherwise to NULL.  The caller owns it.  leads says
 * whether this admin makes checkpoints without being asked.  *due_usec may be lowered to the time
 * of the next call.  Returns ERR_NOMEM.
 */
enum err node_trigger_check(struct node_trigger *t, struct node *n, bool leads,
			    struct vector **seen, uint64_t *due_usec) MUST_USE;

/* Want no checkpoint without a request before this time. */
void node_trigger_rest(struct node_trigger *t, uint64_t until_usec);

#endif
