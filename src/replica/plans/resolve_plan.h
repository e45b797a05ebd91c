/* SPDX-License-Identifier: MIT */
/* resolve_plan.h - end the conflict of one group of entries */
#ifndef PEERFS_RESOLVE_PLAN_H
#define PEERFS_RESOLVE_PLAN_H

#include "replica/plans/refill_plan.h"
#include "replica/plans/resolve_choice.h"
#include "replica/plans/staged_plan.h"

struct resolve_request { /* the pointers are borrowed for the life of the plan */
	const struct conflict_set *set; /* the plan updates the state of its repositories */
	struct conflict_range group;
	struct keep_option keep;
	bool is_recursive; /* the conflicts below a directory get plans of their own */
	bool is_mounted, runs_git; /* the client can, and will, merge the deferred reftables */
};

struct resolve_plan { /* it is too large for the stack */
	struct staged_plan staged;
	/* Results: */
	struct resolve_choice choice;
	enum resolve_refusal refusal;
	enum err error;
	enum git_obstacle obstacle;
	const struct git_tip *obstacle_tip;
	uint64_t refilled; /* entries, also after a failure */
	/* Private, except for the request and the group: */
	struct resolve_request request;
	enum { RESOLVE_BEGUN, RESOLVE_READ, RESOLVE_REFILL, RESOLVE_SETTLE } stage;
	struct refill_plan refill;
	uint32_t next_below; /* an index into the set */
	struct conflict_group group;
};

/* Gather the group, and begin a plan.  Returns false if there is nothing to do, because the
 * conflict has ended or its repository is left alone.  Call resolve_plan_fini() in both cases. */
bool resolve_plan_begin(struct resolve_plan *p, struct node *n,
			const struct resolve_request *request);
void resolve_plan_fini(struct resolve_plan *p);

#endif
