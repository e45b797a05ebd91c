/* SPDX-License-Identifier: MIT */
/*
 * attach.h - mount and unmount
 *
 * These run in the user's process.  The daemon only receives the /dev/fuse descriptor.
 */
#ifndef ATTACH_H
#define ATTACH_H

#include "base/advice.h"
#include "mount/abandon.h"
#include "mount/remount.h"
#include <linux/magic.h>

#ifndef FUSE_SUPER_MAGIC
#define FUSE_SUPER_MAGIC 0x65735546 /* in the headers since Linux 5.17 */
#endif

/* Return this distribution's command that installs fusermount3, or installs it again. */
const char *mount_install_command(bool again);

struct attach_options {
	bool allow_other; /* needs root, or user_allow_other in fuse.conf */
	bool as_sshfs; /* use the type fuse.sshfs, which desktops treat as remote */
	const char *flags; /* options as mount(8) passes them, or NULL */
};

/*
 * In the user's program: mount on dir (an empty directory of ours) and give the /dev/fuse
 * descriptor, which the caller passes on and closes.  On error text says what happened and what to
 * do (missing device, not empty, no fusermount3, still mounted by a dead daemon).  A mount that a
 * dead daemon left on dir is taken away first.
 */
enum err mount_attach(const char *dir, const char *folder, const struct attach_options *o, int *fd,
		      char *text, size_t text_len) MUST_USE;
/* Unmount dir (lazily if lazy), by fusermount3 or umount2(); also a mount whose daemon is dead.
 * ERR_BUSY: in use; ERR_INVAL: nothing of that kind is mounted there. */
enum err mount_detach(const char *dir, bool lazy, char *text, size_t text_len) MUST_USE;
/* Show the mount on from on dir as well, with options of its own, as for mount_change().
 * ERR_REFUSED; those of mount_attach(). */
enum err mount_again(const char *from, const char *dir, const char *options, char *text,
		     size_t text_len) MUST_USE;
/* The two checks of mount_attach() alone: what any mount needs; what dir must be. */
enum err mount_check_system(const struct attach_options *o, char *text, size_t text_len) MUST_USE;
enum err mount_check_dir(const char *dir, char *text, size_t text_len) MUST_USE;
/* Check like mount_check_system().  The advice is valid until the next check. */
enum err mount_diagnose_system(const struct attach_options *o, struct advice *ret) MUST_USE;
/* Return true if this process has FUSE and the right to mount. */
bool mount_is_possible(void);
bool mount_is_dead(const char *dir); /* "Transport endpoint is not connected" */

#endif
