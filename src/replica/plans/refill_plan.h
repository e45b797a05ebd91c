/* SPDX-License-Identifier: MIT */
/* refill_plan.h - bring back the files of a moved directory that another device emptied */
#ifndef PEERFS_REFILL_PLAN_H
#define PEERFS_REFILL_PLAN_H

#include "base/treewalk.h"
#include "replica/plans/plan_actions.h"
#include "replica/plans/plan_context.h"
#include "replica/tree/query/emptied.h"
#include "replica/tree/query/past.h"

/* No entry is replaced.  If one cannot be restored, the others still are, and a second refill then
 * restores the rest. */
struct refill_plan {
	uint64_t restored;
	enum err error; /* the one that ended the walk, or else the first */
	/* Private: */
	struct emptied sides;
	struct treewalk walk;
	bool has_actions;
	struct past_dir parent; /* of the entry that the actions restore */
	struct plan_name name;
};

/* Begin a refill.  A failure is in p->error. */
void refill_plan_begin(struct refill_plan *p, struct view *v, const struct shown *dir,
		       const struct emptied *sides);
/* Work as staged_plan_advance().  The list belongs to the plan that this one is a part of. */
bool refill_plan_advance(struct refill_plan *p, const struct plan_context *cx,
			 struct plan_actions *list);
void refill_plan_fini(struct refill_plan *p); /* accepts a zeroed struct */

#endif
