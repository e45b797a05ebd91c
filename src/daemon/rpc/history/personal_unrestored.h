/* SPDX-License-Identifier: MIT */
/* personal_unrestored.h - the personal files that a recovery has found, but not yet restored */
#ifndef PEERFS_PERSONAL_UNRESTORED_H
#define PEERFS_PERSONAL_UNRESTORED_H

#include "daemon/rpc/method.h"
#include "daemon/rpc/person_view.h"

extern const struct method personal_unrestored_methods[];

/* Add "personal_unrestored" to a folder of the status, unless it is empty. */
void personal_unrestored_add_status(struct daemon *d, struct folder *f,
				    const struct person_view *view, json_t *folder);

#endif
