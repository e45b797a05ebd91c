/* SPDX-License-Identifier: MIT */
/*
 * idle_mount.h - take down a mount that only mount(8) keeps busy
 *
 * Newer versions of mount(8), such as Debian 13's, hold a user's mount point open while the mount
 * helper runs.  A mount that the helper must replace there cannot be unmounted in the usual way.
 */
#ifndef IDLE_MOUNT_H
#define IDLE_MOUNT_H

#include "cli/client/client.h"

/*
 * End the folder's mount on dir and detach it, unless one of the user's programs is using it.
 * Return whether it is gone.  Prints nothing.
 */
bool idle_mount_release(struct ctl *ctl, const char *folder, const char *dir);

#endif
