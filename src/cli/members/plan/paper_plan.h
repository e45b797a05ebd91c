/* SPDX-License-Identifier: MIT */
/* paper_plan.h - which owner key "create" gives a new folder */
#ifndef PEERFS_PAPER_PLAN_H
#define PEERFS_PAPER_PLAN_H

#include "cli/members/plan/join_request.h"

struct paper_plan { /* zeroed: the folder gets no key, and the plan has no line about it */
	bool has_choice; /* this computer has a paper that the folder can take */
	bool is_used;
	bool prints_own_key; /* instead */
	struct device_id key;
	char description[3 * MEMBER_NAME_MAX]; /* whose paper it is */
	const char *doubt; /* why it is not proposed, or NULL */
};

/* Propose the paper, if a person has typed the command or --paper asks for it.  is_for_others:
 * the folder is offered to a computer that is not the user's.  Errors are reported. */
enum exits paper_plan_propose(struct paper_plan *plan, const struct invite_join *given,
			      bool is_typed, bool is_for_others);

/* Return true if the folder would have got the paper, had a person typed the command. */
bool paper_plan_is_left_out(const struct invite_join *given);

/* Give the paper to the folder that has just been created, if the plan says so.  Call it before
 * any invitation is made.  Errors are reported. */
enum exits paper_plan_apply(const struct paper_plan *plan, const char *folder);

#endif
