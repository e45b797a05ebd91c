/* SPDX-License-Identifier: MIT */
/*
 * staged_plan.h - what all plans look like to an executor
 *
 * A plan produces one short list of actions at a time, because later actions depend on the results
 * of earlier ones, and because a directory may have millions of entries.  Each plan has this struct
 * as its first member, and keeps its own results.
 */
#ifndef PEERFS_STAGED_PLAN_H
#define PEERFS_STAGED_PLAN_H

#include "replica/plans/plan_actions.h"
#include "replica/plans/plan_context.h"

struct staged_plan {
	/* Take the result from actions, and replace them by the next list, which may be empty.
	 * Return false if the plan has ended. */
	bool (*advance)(struct staged_plan *self, const struct plan_context *cx);
	struct plan_actions actions;
	bool may_yield; /* advance() can bear changes at the yield points of tree/yield.h */
};

/* Call advance().  The previous list must have run to its end or to a failure. */
static inline bool staged_plan_advance(struct staged_plan *plan, const struct plan_context *cx)
{
	assert(!plan_actions_next(&plan->actions));
	return plan->advance(plan, cx);
}

#endif
