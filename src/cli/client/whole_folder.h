/* SPDX-License-Identifier: MIT */
/*
 * whole_folder.h - keep a path inside a folder from silently meaning the whole folder
 *
 * Each function takes the position of a FOLDER argument, and does nothing if that argument is
 * absent, a folder's name or a mount point.
 */
#ifndef PEERFS_WHOLE_FOLDER_H
#define PEERFS_WHOLE_FOLDER_H

#include "cli/client/command.h"

/* Warn that the command applies to the whole folder.  Returns true if it has warned. */
bool whole_folder_warn(const struct call *call, int index);

/* Warn, and on a terminal ask whether to go on. */
enum exits whole_folder_confirm(const struct call *call, int index);

/* Refuse a command that would erase data outside the path. */
enum exits whole_folder_refuse(const struct call *call, int index);

#endif
