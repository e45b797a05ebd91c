/* SPDX-License-Identifier: MIT */
/* mountinfo.h - the mounts that this process sees, as /proc/self/mountinfo has them: proc(5) */
#ifndef MOUNTINFO_H
#define MOUNTINFO_H

#include <stdbool.h>
#include <stddef.h>

#define MOUNTINFO_PATH "/proc/self/mountinfo"

struct mountinfo {
	unsigned number; /* the device's minor one; 0 for a real device */
	char *on, *options; /* of this mount, not of its file system; borrowed */
	const char *type, *source; /* of its file system; borrowed */
	unsigned id; /* unique in all namespaces */
	bool propagates; /* it is shared, or a slave */
	bool ours; /* of our kind, also when it goes by the type of sshfs */
	bool allows_others; /* a FUSE mount that other users can enter */
	unsigned owner; /* the user who made a FUSE mount */
};
/* Show each; of those on one directory the last covers the others.  Without the file: none. */
void mountinfo_each(void (*show)(void *arg, const struct mountinfo *l), void *arg);
void mountinfo_each_in(const char *file, void (*show)(void *arg, const struct mountinfo *l),
		       void *arg);

/* Find the uppermost mount on exactly this directory.  The strings in *ret are NULL. */
bool mountinfo_find(const char *dir, struct mountinfo *ret);

/* Write the mount point of the file system that path is on, or "" if path does not exist. */
void mountinfo_containing(const char *path, char *ret, size_t size);

#endif
