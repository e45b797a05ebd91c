/* SPDX-License-Identifier: MIT */
/* dir_watch.h - wait for changes in a directory that may not exist yet */
#ifndef DIR_WATCH_H
#define DIR_WATCH_H

#include "config/exits.h"
#include <stdint.h>

/* Create a descriptor that becomes readable after a change.  Errors are reported. */
enum exits dir_watch_open(int *ret_fd);

/*
 * Discard the pending changes, and watch dir for new entries and for the inotify events in mask.
 * While dir is missing, the nearest directory above it is watched.  Call this before each look at
 * the directory.
 */
void dir_watch_arm(int fd, const char *dir, uint32_t mask);

#endif
