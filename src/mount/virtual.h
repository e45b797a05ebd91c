/* SPDX-License-Identifier: MIT */
/* virtual.h - the virtual directories in the root of a mount */
#ifndef VIRTUAL_H
#define VIRTUAL_H

#define VIRTUAL_TOP ".peerfs"
#define VIRTUAL_AT "at" /* in that directory */

/* Adoption sets this attribute to the creation time of an original: nanoseconds since 1970, in 8
 * bytes, little-endian.  It cannot be read. */
#define VIRTUAL_XATTR_CREATED "user.peerfs.created"

/* Make the kernel cache the name VIRTUAL_TOP in the mount on dir.  Only then can a user create an
 * entry of that name at the first attempt (fuse/dotpeerfs.c).  The daemon must not call this. */
void virtual_look_up(const char *dir);

#endif
