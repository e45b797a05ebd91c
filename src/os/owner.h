/* SPDX-License-Identifier: MIT */
/* owner.h - find the user whose peerfs a process of root would work in */
#ifndef OWNER_H
#define OWNER_H

#include "os/paths.h"
#include <sys/types.h>

struct owner {
	uid_t uid;
	gid_t gid; /* of the entry that has decided */
};

/* Return true if this process is root, and the device at these paths is another user's.  It is
 * not thread-safe. */
bool owner_is_other(const struct paths *p, struct owner *ret);

#endif
