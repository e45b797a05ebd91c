/* SPDX-License-Identifier: MIT */
/* restore_plan.h - restore a chosen file, or a directory with everything below it */
#ifndef PEERFS_RESTORE_PLAN_H
#define PEERFS_RESTORE_PLAN_H

#include "base/treewalk.h"
#include "replica/plans/staged_plan.h"
#include "replica/plans/version_choice.h"

struct restore_request { /* the pointers are borrowed for the life of the plan */
	const struct version_choice *choice;
	const char *path; /* where the entry was, relative to the folder's root */
	const char *target; /* another directory to restore it into, or NULL */
	bool is_exclusive; /* replace nothing */
	bool is_in_history; /* no version of the chosen moment has expired */
};

enum restore_refusal {
	RESTORE_ALLOWED,
	RESTORE_NO_TARGET, /* it is no directory; see restore_plan.error */
	RESTORE_TARGET_TAKEN, /* it has an entry of that name */
};

struct restore_plan {
	struct staged_plan staged;
	/* Results: */
	uint64_t restored, unchanged, failed; /* entries, without the recreated parents */
	enum plan_contents first_contents; /* of the first failure */
	enum err error; /* the one that ended the plan, or else the first */
	char first_failed[NAME_BYTES_MAX + 1];
	/* Private: */
	struct restore_request request;
	enum { RESTORE_BEGUN, RESTORE_PARENT, RESTORE_TOP, RESTORE_ENTRY, RESTORE_MTIME } stage;
	struct past_entry entry; /* that the actions bring back */
	struct place at; /* the next component of the path */
	const char *rest; /* the components after it */
	struct past_dir parent; /* at.parent in the history */
	struct treewalk walk;
};

/* Return the moment at which a restore looks into the directories of a choice. */
uint64_t restore_plan_moment(const struct version_choice *choice);

/* Begin a plan.  Call restore_plan_fini() even after a refusal. */
enum restore_refusal restore_plan_begin(struct restore_plan *p, struct view *v,
					const struct restore_request *request);
void restore_plan_fini(struct restore_plan *p);

#endif
