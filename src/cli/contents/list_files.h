/* SPDX-License-Identifier: MIT */
/* list_files.h - "peerfs ls" */
#ifndef LIST_FILES_H
#define LIST_FILES_H

#include "config/exits.h"

/* Print the shared entries of a directory with their state on this device.  Errors are reported. */
enum exits list_files_run(const char *dir);

/* Print the topmost ignored paths at or below a path, from the top of its folder. */
enum exits list_files_ignored(const char *dir);

#endif
