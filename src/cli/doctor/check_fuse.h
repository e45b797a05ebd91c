/* SPDX-License-Identifier: MIT */
/* check_fuse.h - check that this user can mount FUSE file systems */
#ifndef CHECK_FUSE_H
#define CHECK_FUSE_H

#include "cli/doctor/check.h"

/* Check /dev/fuse, fusermount3 and /etc/fuse.conf. */
void check_fuse_system(struct check *c);

/* Check that AppArmor allows the mount point of each folder. */
void check_fuse_apparmor(struct check *c);

#endif
