/* SPDX-License-Identifier: MIT */
/*
 * twin_dates.h - give a shared directory the time at which one of its ignored entries has changed
 *
 * The twin's own times are not shown, because they also change when twins below it come and go.
 * Call these functions without the lock.  A failure only leaves the earlier date.
 */
#ifndef PEERFS_TWIN_DATES_H
#define PEERFS_TWIN_DATES_H

#include "fuse/union/unionfs_impl.h"

/* Note that a program has just changed an entry of a twin. */
void twin_dates_copy(struct unionfs *u, const struct twins *dir);

/* Derive the dates from the ignored entries.  They are not in the journal, so a crash can lose
 * them.  STORED(0.6.0): such a store has none. */
void twin_dates_restore(struct unionfs *u);

#endif
