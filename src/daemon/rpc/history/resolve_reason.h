/* SPDX-License-Identifier: MIT */
/* resolve_reason.h - the messages for the refusals and failures of "resolve" */
#ifndef PEERFS_RESOLVE_REASON_H
#define PEERFS_RESOLVE_REASON_H

#include "daemon/rpc/method.h"
#include "replica/plans/resolve_plan.h"
#include "replica/plans/side_plan.h"

struct resolve_reason {
	struct folders_say released; /* the value of "why" in JSON, whose wording is fixed */
	char message[FOLDERS_TEXT]; /* for people; if it is empty, released is used */
};

/* Each of these functions fills in a reason whose message is empty, and returns the exit status. */

enum exits resolve_reason_error(struct resolve_reason *r, const char *path, enum err e);
enum exits resolve_reason_no_conflict(struct resolve_reason *r, const char *path);
/* A git repository could not be repaired in time. */
enum exits resolve_reason_unrepaired(struct resolve_reason *r, const char *path);

/* Explain the refusal of a plan for the conflict at a path of a folder. */
enum exits resolve_reason_group(struct resolve_reason *r, const struct resolve_plan *plan,
				const char *path, const char *folder);

/* Explain why a plan has not kept a side.  absence is needed only for SIDE_NO_SIDES. */
enum exits resolve_reason_side(struct resolve_reason *r, const struct side_plan *plan,
			       enum side_absence absence);

#endif
