/* SPDX-License-Identifier: MIT */
/* guest_retire.h - bring in a guest's remaining changes, and remove his folder */
#ifndef PEERFS_GUEST_RETIRE_H
#define PEERFS_GUEST_RETIRE_H

#include "config/exits.h"
#include "os/paths.h"
#include <jansson.h>

/* Run "retire" for an entry from show_guests_list().  Errors are reported. */
enum exits guest_retire_run(const json_t *share, bool force);

/* Run "daemon hook guests": carry out what other admins have decided about the shares that are
 * exchanged here, and clean up after interrupted invitations.  The exchange starts it, and starts
 * it again if it fails. */
enum exits guest_retire_hook(const struct paths *p);

#endif
