/* SPDX-License-Identifier: MIT */
/*
 * edit_mark.h - record for whom a request renames, removes or restores an entry
 *
 * The person is the request's "via".  Without that parameter, the functions write nothing.  A mark
 * that cannot be written does not stop the change: the history then names only the device.
 * replica/stored_for.h reads the marks.  Call these functions without the lock.
 */
#ifndef PEERFS_EDIT_MARK_H
#define PEERFS_EDIT_MARK_H

#include "daemon/rpc/edit/edit.h"

/* Return the timestamp to pass to the next two functions.  Call it before the change. */
uint64_t edit_mark_begin(const struct edit *edit);

/* Mark the entry at edit->at, which has just been renamed or restored. */
void edit_mark_changed(const struct edit *edit, uint64_t began_t);

/* Mark the entry at edit->at, which is about to be removed.  If it stays, call this again with
 * stays set. */
void edit_mark_removal(const struct edit *edit, uint64_t began_t, bool stays);

#endif
