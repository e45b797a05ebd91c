/* SPDX-License-Identifier: MIT */
/* node_unread.h - what a restore does with a version that it cannot read */
#ifndef NODE_UNREAD_H
#define NODE_UNREAD_H

#include "replica/node.h"

enum unread_plan {
	UNREAD_SKIP, /* a reachable keeper has the version, or it already is a conflict copy */
	UNREAD_COPY, /* restore the file, and keep the version as a conflict copy */
	UNREAD_AWAIT, /* restore the file, and mark the version (tree/merge/unread.h) */
	UNREAD_WITHDRAW, /* the file is a conflict copy: remove it, and mark the version */
	UNREAD_REPORT, /* the file is a git object, and only this version is valid: leave it */
};

/* Decide what "restore --unreadable" does with a file whose version is not on this device. */
enum unread_plan node_unread_plan(struct node *n, const struct shown *file);

/* Write the records of EV_RESTORE.  If it has keeps_current, the visible version is kept as
 * node_unread_plan() says.  A conflict copy is withdrawn by a restore without contents. */
enum err node_unread_restore(struct node *n, const struct emitter *emitter,
			     struct event *ev) MUST_USE;

#endif
