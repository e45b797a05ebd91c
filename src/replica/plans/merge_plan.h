/* SPDX-License-Identifier: MIT */
/*
 * merge_plan.h - read the texts of a conflict, or install their merge, for "resolve --merge"
 *
 * The client runs diff3 between two such plans, because the daemon runs no programs.
 */
#ifndef PEERFS_MERGE_PLAN_H
#define PEERFS_MERGE_PLAN_H

#include "replica/plans/staged_plan.h"
#include "replica/tree/query/past.h"

#define MERGE_PLAN_TEXTS 3 /* the base, the older side and the newer side */

struct merge_request { /* the pointers are borrowed for the life of the plan */
	const char *path; /* of the conflict copy, relative to the folder's root */
	bool installs; /* otherwise the plan reads */
	bool may_fetch; /* to read */
	/* To install: */
	struct dot versions[2]; /* merge_plan.versions of the plan that has read */
	struct bytes text;
	int64_t now_ms;
	uint32_t nonce; /* for the name of the temporary file */
};

enum merge_refusal {
	MERGE_NOT_REFUSED,
	MERGE_SIDE_CHANGED,
	MERGE_NOT_TWO_VERSIONS, /* the conflict is of another kind */
	MERGE_INTO_BACKUP, /* which the next save would replace */
	MERGE_BEING_WRITTEN,
	MERGE_NO_BASE,
	MERGE_TOO_LARGE,
	MERGE_OVERLAPS, /* an earlier conflict, so deleted text could come back */
	MERGE_SHARED_EDIT, /* that the base lacks, so deleted text could come back */
	MERGE_XATTRS_DIFFER,
	MERGE_CLAIMED, /* by another device */
	MERGE_FAILED, /* see merge_plan.error */
};

struct merge_plan {
	struct staged_plan staged;
	/* Results: */
	enum merge_refusal refusal;
	enum err error;
	struct dot versions[2]; /* of the copy and of the file */
	struct wr texts[MERGE_PLAN_TEXTS];
	/* Private: */
	struct merge_request request;
	enum { MERGE_BEGUN, MERGE_READ, MERGE_SAVE, MERGE_INSTALL, MERGE_CLEAN_UP } stage;
	struct shown copy;
	struct past_conflict sides; /* "mine" is the copy, and "other" the file */
	uint32_t text_count;
	bool sets_mode;
	uint32_t mode;
	struct wr xattrs; /* the list of those that only the copy has */
	struct plan_name temporary_name;
	struct inode_id temporary;
};

void merge_plan_begin(struct merge_plan *p, const struct merge_request *request);
void merge_plan_fini(struct merge_plan *p);

#endif
