/* SPDX-License-Identifier: MIT */
/*
 * guest_progress.h - what has crossed between a directory and its guest, as any computer can tell
 *
 * The keys are in peerfs-json(5).  Call these functions without a lock.
 */
#ifndef PEERFS_GUEST_PROGRESS_H
#define PEERFS_GUEST_PROGRESS_H

#include "daemon/folders.h"
#include <jansson.h>

/* Complete the "guests" of each entry in the array "folders" of a status.  Add "as_guest" to each
 * folder in which this device is a guest. */
void guest_progress_add_status(struct daemon *d, const json_t *folders);

/* Do the same for an answer of "why" about the path rest of a folder. */
void guest_progress_add_path(struct daemon *d, struct folder *f, const char *rest, json_t *answer);

#endif
