/* SPDX-License-Identifier: MIT */
/* policy.h - decide which caches a change of the tree makes stale */
#ifndef POLICY_H
#define POLICY_H

#include "replica/step/event.h"

/*
 * The names and inodes that a request or an event operates on.  The directory of each name is an
 * operand, too.  Unused slots are zero.  The names are borrowed.
 */
struct policy_operands {
	struct policy_name {
		struct inode_id dir;
		struct bytes name;
	} names[2];
	struct inode_id inodes[2];
};

enum policy_verdict {
	/* Every cache is correct already. */
	POLICY_IGNORE,
	/* The same, but the kernel has raised an inotify event, which must not be replayed. */
	POLICY_CONFIRM,
	/* As POLICY_CONFIRM, but the daemon must update its listings, rules and page versions. */
	POLICY_REFRESH,
	/* The kernel does not know the change.  Refresh, invalidate and replay it for inotify. */
	POLICY_INVALIDATE
};

/* Return the directory entries that an event names, without any inodes. */
struct policy_operands policy_names_of(const struct event *ev);

/*
 * Decide what a change requires.  request has the operands of the FUSE request during which the
 * change was made.  It is all zeros if there was no such request.
 */
enum policy_verdict policy_decide(const struct change *change,
				  const struct policy_operands *request);

#endif
