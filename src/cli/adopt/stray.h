/* SPDX-License-Identifier: MIT */
/* stray.h - files that were saved into a mount point while its folder was not mounted */
#ifndef STRAY_H
#define STRAY_H

#include "config/exits.h"

/*
 * Empty dir before the folder is mounted on it, and report where its files went: to
 * DIR.unmounted-files, or to DIR.before-peerfs if the folder was not mounted there last.  It does
 * nothing if dir is empty, is missing or has a folder mounted on it.
 *
 * Call it only for the folder's remembered mount point, or if --adopt was given.  Without
 * adopting, the report names the command that adds the files.
 */
enum exits stray_move_aside(const char *folder, const char *dir, bool adopting);

/* Say where an earlier mount, such as that of the systemd unit, has moved stray files. */
void stray_remind(const char *folder);

/* Merge the stray files into the folder, which is mounted on dir, and continue its unfinished
 * adoptions.  It succeeds if there is nothing to do. */
enum exits stray_adopt(const char *folder, const char *dir);

#endif
