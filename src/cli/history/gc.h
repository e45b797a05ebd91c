/* SPDX-License-Identifier: MIT */
/* gc.h - peerfs gc: collect garbage now, and report what was freed and what was not */
#ifndef GC_H
#define GC_H

#include "config/exits.h"

/* folder is NULL for all folders, and older_than is NULL for keep_versions.  force also erases
 * the versions whose replacements have not arrived. */
enum exits gc_run(const char *folder, const char *older_than, bool dry_run, bool force);

/* Discard the waiting edit of a removed file, and then collect.  path is as status shows it. */
enum exits gc_discard_edit(const char *folder, const char *path);

#endif
