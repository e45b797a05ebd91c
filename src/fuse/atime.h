/* SPDX-License-Identifier: MIT */
/* atime.h - when reading changes a file's access time: as the mount's options say, mount(8) */
#ifndef ATIME_H
#define ATIME_H

#include "fuse/mount_impl.h"

void atime_init(struct mount *m);
void atime_fini(struct mount *m);
/* A program reads the file or directory; true: its time has changed.  Takes the host's lock. */
bool atime_read(struct mount *m, struct inode_id inode);

#endif
