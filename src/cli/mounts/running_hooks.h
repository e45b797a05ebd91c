/* SPDX-License-Identifier: MIT */
/* running_hooks.h - end the hooks that run beside a device's daemon */
#ifndef PEERFS_RUNNING_HOOKS_H
#define PEERFS_RUNNING_HOOKS_H

#include "os/paths.h"

/* End the hooks "disks", "metered" and "offers", and wait until they have gone.  A hook that is
 * mounting a folder finishes that first.  A failure is a warning. */
void running_hooks_end(const struct paths *p);

#endif
