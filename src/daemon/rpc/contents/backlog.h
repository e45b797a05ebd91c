/* SPDX-License-Identifier: MIT */
/*
 * backlog.h - measure how far a "wait" request is from its goal, for a progress bar
 *
 * The answer of the control method "progress" always has these keys:
 *
 *	connected	whether any member is connected
 *	transferred	bytes moved towards the goal by the current connections; only its growth has
 *			a meaning
 *
 * With "count", the daemon visits every file concerned and adds "files", "total_files", "bytes",
 * "total_bytes" and "usec", the time that this took.  Both totals are 0 if they cannot be known.
 */
#ifndef BACKLOG_H
#define BACKLOG_H

#include "daemon/rpc/contents/resident.h"

/* Answer "progress" for the goal of a "wait" request.  On failure, say has the message. */
enum exits backlog_measure(struct daemon *d, const struct resident_wait *wait, bool count,
			   json_t **ret, struct folders_say *say);

#endif
