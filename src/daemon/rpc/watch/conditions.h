/* SPDX-License-Identifier: MIT */
/*
 * conditions.h - find the conditions that have begun or ended since the previous look
 *
 * A condition is something that lasts: a conflict, an alert, a membership, a full disk.  Each has a
 * key that is the same in every run of the daemon.  peerfs-control(5) describes the messages.
 */
#ifndef CONDITIONS_H
#define CONDITIONS_H

#include "daemon/folders.h"
#include <jansson.h>

/* The conditions that one client knows.  A zeroed struct knows none. */
struct conditions {
	struct map *conflicts, *others; /* key -> serial number of its details */
	uint64_t stamp; /* of the folders' trees when the conflicts were listed */
	bool needs_polling; /* a disk is full, and that can end without a step of the daemon */
};

/*
 * Append the messages "began" and "ended" to out, and update *known.  The names of the folders that
 * have members are appended to the array folders.  If memory runs out, out->bad is set.
 */
void conditions_update(struct conditions *known, struct daemon *d, struct wr *out, json_t *folders);

void conditions_fini(struct conditions *known);

#endif
