/* SPDX-License-Identifier: MIT */
/*
 * verdict.h - where the copies of one file are
 *
 * A place is this device, or a keeper whose copy counts (grade.h).  If no keeper's copy counts, two
 * inferences choose the message.  Neither makes a file safe:
 *
 *  - The contents of a small file are part of its change, so each member that has applied the
 *    change has them.
 *  - The device that created and wrote a large file had its contents, and evicts them only after a
 *    keeper has confirmed a copy.  This is an assumption: a file that was copied or restored inside
 *    the folder can refer to contents that its author never fetched.
 *
 * Neither inference applies to a device that has left or is distrusted (node_distrust.h).
 * Nothing is known about contents that another device has fetched for a read or a pin.
 */
#ifndef VERDICT_H
#define VERDICT_H

#include "replica/parts/copies/grade.h"

enum verdict_kind {
	VERDICT_SAFE, /* in two places or more */

	/* A keeper has confirmed the file, but no copy counts now.  It may be here too. */
	VERDICT_RENEWING, /* the best copy is COPY_PROBABLE */
	VERDICT_UNCONFIRMED, /* the best copy is COPY_LAPSED: not confirmed lately, but not lost */

	/* The file is here, and no other keeper has confirmed it. */
	VERDICT_ONLY_HERE, /* its author is this device or has left, and no other copy is known */
	VERDICT_ALSO_ELSEWHERE, /* another member has it, by inference */
	VERDICT_MAYBE_ELSEWHERE,
	VERDICT_KEPT_HERE, /* one of the last two, and this device is its keeper */

	/* At least a part of the file is not here. */
	VERDICT_ONE_KEEPER, /* exactly one copy counts */
	VERDICT_AUTHOR_ONLY, /* no keeper has it, but its author is a member */
	VERDICT_NO_HOLDER, /* no member is known to have it */
	VERDICT_KINDS
};

struct verdict_scope { /* from verdict_scope() */
	const struct device_id *without;
	bool keeper_has_stopped; /* a keeper may have given up contents that it had confirmed */
};

struct verdict_file {
	struct inode_id shown, file; /* id and file of struct shown */
	bool is_local; /* all of its bytes are on this device; counting them may take many steps */
};

struct verdict {
	enum verdict_kind kind;
	uint32_t assigned, promised, checked; /* other keepers with at least these grades */
	enum copy_grade best;
	struct device_id best_keeper; /* unless best is COPY_NONE */
	bool is_kept_here;
	bool needs_upload; /* this device wrote it, and no other is known to have it */
};

/* Prepare verdicts.  Unless without is NULL, they treat that device as gone; it is borrowed, and
 * may be this device.  This reads the whole roster, so call it once for many files. */
struct verdict_scope verdict_scope(struct node *n, const struct device_id *without);

struct verdict verdict_of(struct node *n, const struct verdict_scope *scope,
			  struct verdict_file file);

/* The other devices that may supply a version.  The pointers are valid until the next step. */
struct verdict_sources {
	bool has_author; /* its author is reachable */
	bool has_direct_author; /* without a relay */
	bool is_author_unresponsive; /* source_is_unresponsive() */
	bool has_keeper; /* a keeper whose copy counts is reachable */
	bool has_answering_keeper; /* and it is not known to be unresponsive */
	bool has_candidate; /* a helper, a keeper of the file or a distrusted member is connected */
	const struct device_id *absent_keeper; /* unreachable, at least COPY_PROBABLE; or NULL */
	const struct device_id *unasked_keeper; /* unreachable, a lower grade, not the author */
};

struct verdict_sources verdict_sources(struct node *n, struct inode_id file, struct dot version);

#endif
