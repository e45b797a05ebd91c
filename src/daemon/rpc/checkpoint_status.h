/* SPDX-License-Identifier: MIT */
/* checkpoint_status.h - a folder's checkpoints and the members that delay them, as JSON */
#ifndef CHECKPOINT_STATUS_H
#define CHECKPOINT_STATUS_H

#include "folder/host.h"
#include <jansson.h>

/* Return the object "checkpoints" of peerfs-json(5).  Call it without the folder lock. */
json_t *checkpoint_status_json(struct host *h);

/* Return true while history is still to arrive after a load.  Call it under the folder lock. */
bool checkpoint_status_awaits_history(const struct node *n);

enum checkpoint_progress {
	CHECKPOINT_PROGRESS_DONE,
	CHECKPOINT_PROGRESS_WORKING, /* on this device */
	CHECKPOINT_PROGRESS_WAITING, /* for connected members */
	CHECKPOINT_PROGRESS_BLOCKED /* by an absent or older member, a mismatch, or a decision */
};
/*
 * Find out how far a requested checkpoint and the truncation have come.  *ret_mark changes whenever
 * they advance.  Call it without the folder lock.
 */
enum checkpoint_progress checkpoint_status_progress(struct host *h, uint32_t *ret_mark);

#endif
