/* SPDX-License-Identifier: MIT */
/* unreadable_plan.h - return one unreadable file to its last readable version */
#ifndef PEERFS_UNREADABLE_PLAN_H
#define PEERFS_UNREADABLE_PLAN_H

#include "replica/parts/fs/node_unread.h"
#include "replica/plans/staged_plan.h"
#include "replica/plans/version_choice.h"

enum unreadable_outcome {
	UNREADABLE_READABLE, /* it is here, a reachable keeper has it, or it could be fetched */
	UNREADABLE_UNCHECKED, /* its author is reachable, and it has no earlier version */
	UNREADABLE_RESTORED_WITH_COPY, /* the unreadable version is a conflict copy now */
	UNREADABLE_RESTORED_WITH_MARK, /* that version returns if its contents turn up */
	UNREADABLE_COPY_REMOVED, /* it was a conflict copy, and is marked in the same way */
	UNREADABLE_AWAITS_KEEPER, /* an absent keeper may have it, or a newer earlier version */
	UNREADABLE_GIT_OBJECT, /* no earlier version is valid */
	UNREADABLE_LOST, /* no earlier version can be read */
	UNREADABLE_FAILED, /* see unreadable_plan.error */
};

struct unreadable_plan {
	struct staged_plan staged;
	/* Results: */
	enum unreadable_outcome outcome;
	enum err error;
	bool has_author_failed; /* the author seems reachable, but has not supplied the file */
	char keeper[MEMBER_NAME_MAX + 1]; /* with UNREADABLE_AWAITS_KEEPER */
	struct inode_id repository; /* of UNREADABLE_GIT_OBJECT: its git directory, or zeros */
	bool is_unfinished; /* the restored version is a fragment: no finished one can be read */
	struct passed_over passed_over; /* in favour of the restored version */
	/* Private: */
	enum { UNREADABLE_BEGUN, UNREADABLE_FETCH, UNREADABLE_WITHDRAW, UNREADABLE_PUT } stage;
	struct inode_id inode;
	struct shown file;
	struct plan_entry seen; /* the file with its unreadable version */
	enum unread_plan treatment;
	bool has_author;
	char unasked_keeper[MEMBER_NAME_MAX + 1]; /* see struct verdict_sources; "" is none */
	struct past_versions candidates;
	uint32_t tried; /* the number of candidates */
};

void unreadable_plan_begin(struct unreadable_plan *p, struct inode_id file);
void unreadable_plan_fini(struct unreadable_plan *p);

#endif
