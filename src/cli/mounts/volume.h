/* SPDX-License-Identifier: MIT */
/*
 * volume.h - mounts that a container holds
 *
 * The kernel lets a folder be unmounted while another mount namespace has a part of it.  The daemon
 * then goes on serving that mount, and it serves only one for each folder.
 */
#ifndef PEERFS_VOLUME_H
#define PEERFS_VOLUME_H

#include "cli/client/client.h"

/* Fail with a message if the mount on dir would live on in another namespace. */
enum exits volume_check(const char *dir);

/* End a folder's mount that was unmounted from dir, unless a file is open in it.  Returns true if
 * it has ended. */
bool volume_end(struct ctl *daemon, const char *folder, const char *dir);

#endif
