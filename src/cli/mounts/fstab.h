/* SPDX-License-Identifier: MIT */
/* fstab.h - peerfs as the mount helper that mount(8) runs through mount.fuse3(8) */
#ifndef FSTAB_H
#define FSTAB_H

#include "config/exits.h"

/* Return true if word is the source of a mount: "peerfs:NAME". */
bool fstab_is_source(const char *word);

/* Mount or remount a folder.  The words are: peerfs:NAME DIR [-o OPTIONS]. */
enum exits fstab_mount(int count, char **words);

#endif
