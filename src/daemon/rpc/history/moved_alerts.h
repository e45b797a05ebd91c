/* SPDX-License-Identifier: MIT */
/* moved_alerts.h - tell the deletions that were moves to another folder of this device */
#ifndef PEERFS_MOVED_ALERTS_H
#define PEERFS_MOVED_ALERTS_H

#include "daemon/folders.h"
#include "replica/parts/accept/node_guard.h"
#include <jansson.h>

/* Look for the files of a folder's alerts in the other folders.  Call it without the lock. */
void moved_alerts_review(struct daemon *d, struct folder *f);

/* Return true if the last review has found all files of an event. */
bool moved_alerts_has(const struct folder *f, const struct alert *event);

/* Review a folder, and add "moved_to" to the events of the "alerts" in its status. */
void moved_alerts_add_status(struct daemon *d, struct folder *f, json_t *status);

#endif
