/* SPDX-License-Identifier: MIT */
/* personal_methods.h - the control methods that list and open sealed copies */
#ifndef PEERFS_PERSONAL_METHODS_H
#define PEERFS_PERSONAL_METHODS_H

#include "daemon/rpc/method.h"
#include "fuse/union/unionfs_personal.h"

extern const struct method personal_methods[];

/* Call unionfs_personal_examine() for a path of the request's folder.  The result is zeroed if that
 * is not mounted. */
struct personal_entry personal_methods_examine(struct asked *a, const char *path);

#endif
