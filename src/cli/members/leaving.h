/* SPDX-License-Identifier: MIT */
/* leaving.h - leave a folder and remove it from this device */
#ifndef LEAVING_H
#define LEAVING_H

#include "config/exits.h"
#include <stdbool.h>

/* Print everything that leaving by force would give up.  This changes nothing. */
enum exits leaving_warn(const char *folder, bool keep_files);

/* Unmount a folder, end this device's membership and delete the store.  Without force, it fails
 * with EXIT_LAST_COPY if that would lose anything.  Errors are reported. */
enum exits leaving_leave(const char *folder, bool force);

/* Do the same, but first replace the mount by a plain directory with all files.  force overrides
 * the checks for the other members' sake, but never an incomplete copy. */
enum exits leaving_keep_files(const char *folder, bool force);

#endif
