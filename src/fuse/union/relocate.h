/* SPDX-License-Identifier: MIT */
/* relocate.h - move ignored entries after another device has changed the shared tree */
#ifndef RELOCATE_H
#define RELOCATE_H

#include "fuse/union/unionfs_impl.h"

/* Record the partners of twins that have none, as after an upgrade.  Call it before any request. */
void relocate_start(struct unionfs *u);

/* Do the moves that are pending.  The caller holds no lock, not even the request lock. */
void relocate_pending(struct unionfs *u);

#endif
