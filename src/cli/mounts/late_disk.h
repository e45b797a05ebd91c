/* SPDX-License-Identifier: MIT */
/* late_disk.h - folders whose store or mount point is on a disk that is not mounted yet */
#ifndef LATE_DISK_H
#define LATE_DISK_H

#include "config/exits.h"
#include "os/paths.h"
#include <jansson.h>

/* Make the daemon open the stores that were missing at its start and have appeared since.  Other
 * folders stay mounted.  Call it with mount_state_lock() held. */
enum exits late_disk_open_stores(const struct paths *p);

/* Replace the daemon whose status is given, so that the configured stores are in its sandbox.  Call
 * it with mount_state_lock() held. */
enum exits late_disk_renew(const struct paths *p, const json_t *status);

/* Return true if disk names a mount point on which nothing is mounted. */
bool late_disk_is_absent(const char *disk);

/* If a folder is waiting for a disk, start a background process that waits for that disk. */
void late_disk_watch(const struct paths *p);

/* Mount the folders that are the keys of a JSON object. */
typedef void late_disk_mounter(const struct paths *p, const json_t *folders);

/* Be that process: call mount() for the folders whose disks appear.  Returns when no folder is
 * waiting or the daemon has stopped. */
void late_disk_wait(const struct paths *p, late_disk_mounter *mount);

#endif
