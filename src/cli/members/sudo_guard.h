/* SPDX-License-Identifier: MIT */
/* sudo_guard.h - stop "sudo peerfs" from locking a user out of her own directory */
#ifndef PEERFS_SUDO_GUARD_H
#define PEERFS_SUDO_GUARD_H

#include "config/exits.h"
#include <sys/types.h>

struct sudo_facts {
	bool is_typed;
	uid_t user; /* as whom this command runs */
	uid_t invoker; /* who has run sudo; 0 without sudo */
	uid_t place_owner;
};

/* Return true if a new folder in the place would be a mistake: only root could open it. */
bool sudo_guard_refuses(const struct sudo_facts *facts);

/* Apply that rule to a command that will mount a new folder on dir, and report a refusal.  If dir
 * is NULL, the working directory decides. */
enum exits sudo_guard_check(const char *dir);

#endif
