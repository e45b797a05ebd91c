/* SPDX-License-Identifier: MIT */
/* resolve_reason.h - the messages for the refusals and failures of "resolve" */
#ifndef PEERFS_RESOLVE_REASON_H
#define PEERFS_RESOLVE_REASON_H

#include "daemon/rpc/method.h"
#include "replica/plans/resolve_plan.h"
#include "replica/plans/side_plan.h"

/* Each of these functions writes the reason, without the path, and returns the exit status. */

enum exits resolve_reason_error(struct folders_say *r, enum err e);
enum exits resolve_reason_no_conflict(struct folders_say *r);
/* A git repository could not be repaired in time. */
enum exits resolve_reason_unrepaired(struct folders_say *r);

/* Explain the refusal of a plan for the conflict at a path of a folder. */
enum exits resolve_reason_group(struct folders_say *r, const struct resolve_plan *plan,
				const char *folder);

/* Explain why a plan has not kept a side.  absence is needed only for SIDE_NO_SIDES. */
enum exits resolve_reason_side(struct folders_say *r, const struct side_plan *plan,
			       enum side_absence absence);

#endif
