/* SPDX-License-Identifier: MIT */
/* revive.h - a mount goes on with the daemon that follows one that has crashed */
#ifndef REVIVE_H
#define REVIVE_H

#include "fuse/mount_impl.h"

/* After mount_reopen(), and before requests are taken.  ERR_NOTSUP: not with this kernel;
 * ERR_NOMEM, ERR_DAMAGED: the mount is to be ended. */
enum err revive_mount(struct mount *m) MUST_USE;

#endif
