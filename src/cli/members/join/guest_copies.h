/* SPDX-License-Identifier: MIT */
/* guest_copies.h - drop the guests' folders that were kept unasked, when their shares have ended */
#ifndef PEERFS_GUEST_COPIES_H
#define PEERFS_GUEST_COPIES_H

#include "os/paths.h"
#include <jansson.h>

/* Remember that a folder of the status was kept only for a guest's share. */
void guest_copies_note(const struct paths *p, const json_t *folder);

enum guest_copies {
	GUEST_COPIES_NONE,
	GUEST_COPIES_KEPT,
	GUEST_COPIES_ENDING, /* One has retired this device, so the caller should come again soon.
			      */
};

/* Leave each such folder that has retired this device or was drained, if its share is gone too.
 * Returns the state of the remaining ones. */
enum guest_copies guest_copies_review(const struct paths *p);

#endif
