/* SPDX-License-Identifier: MIT */
/* show_dropped.h - name the files whose last changes were lost when a store was replaced */
#ifndef PEERFS_SHOW_DROPPED_H
#define PEERFS_SHOW_DROPPED_H

#include "config/exits.h"
#include <jansson.h>

/* Add the problem if a folder's facts have such files. */
void show_dropped_diagnose(json_t *problems, const json_t *facts);

/* Name the files that the daemon has listed since it gave this answer to "status", which may be
 * NULL.  The daemon need not run any more.  Returns EXIT_PARTLY if there are any. */
enum exits show_dropped_since(const json_t *status);

#endif
