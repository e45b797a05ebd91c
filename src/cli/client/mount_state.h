/* SPDX-License-Identifier: MIT */
/*
 * mount_state.h - how each folder was last mounted, and whether it should be mounted again
 *
 * The configuration says where a folder is mounted.  Only "peerfs umount" says that it should stay
 * unmounted: umount(8) does not, because the system also runs that at shutdown.
 */
#ifndef MOUNT_STATE_H
#define MOUNT_STATE_H

#include "config/exits.h"
#include "os/fdio.h"
#include "os/paths.h"

/* Declare a descriptor that only holds a lock until the end of its scope. */
#define auto_lock [[maybe_unused]] auto_fd

enum mount_origin {
	MOUNT_REQUESTED, /* mounted by name; also the state of a folder without a record */
	MOUNT_RESTORED, /* mounted by a start of the daemon, so "mount NAME DIR" may move it */
	MOUNT_WAITING, /* to be restored when the disk of its mount point appears */
	MOUNT_UNWANTED, /* unmounted by the user, or joined without a mount */
};

struct mount_state {
	enum mount_origin origin;
	char options[512]; /* from mount(8), or "" */
	char disk[PATHS_MAX]; /* where the file system of the mount point is mounted, or "" */
	bool is_recorded; /* false if only version 0.1 has mounted the folder */
};

struct mount_state mount_state_load(const struct paths *p, const char *name);
bool mount_state_is_unwanted(const char *name);

/* Save the state durably.  A failure is printed as a warning. */
bool mount_state_save(const struct paths *p, const char *name, const struct mount_state *state);

/*
 * Wait until no other command is mounting or unmounting this device's folders.  Returns the
 * descriptor that holds the lock, or -1.  Do not start the daemon while holding it: the systemd
 * unit takes it too.
 */
int mount_state_lock(const struct paths *p);

#endif
