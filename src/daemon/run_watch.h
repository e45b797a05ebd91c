/* SPDX-License-Identifier: MIT */
/*
 * run_watch.h - notice that this computer was restored from a backup, or that its daemon crashed
 *
 * The findings are in the file of config/last_run.h.  The gateway reads the time of a restore
 * there, and its earlier credentials then stop working.
 */
#ifndef PEERFS_RUN_WATCH_H
#define PEERFS_RUN_WATCH_H

#include "daemon/folders.h"
#include <jansson.h>

/* Judge the previous run, and record this one.  Call it with the daemon's lock file, before any
 * folder is opened. */
void run_watch_begin(const struct daemon *d);

/* Record that this run has ended in order. */
void run_watch_end(const struct daemon *d);

/* Ask the open folders whether members have shown them to be restored.  Returns true if this call
 * has found the restore, or if that could not be recorded yet. */
bool run_watch_review(struct daemon *d);

/* Add "restored_ms" and "crashed_ms" to a status, unless they are 0. */
void run_watch_add_status(struct daemon *d, json_t *status);

#endif
