/* SPDX-License-Identifier: MIT */
/*
 * exchange_restore.h - find the base again after a store was restored, moved or made anew
 *
 * Such a store may lack files that nobody has removed, so the base is dropped.  It may also show
 * files that have long been replaced or removed.  The exchange therefore pauses until both folders
 * have caught up with another member.  The histories then tell old entries from new work: an entry
 * is *old* if the other side has had the same one at that path, and has replaced, moved or removed
 * it after the entry's last change.  Those two become the base.
 */
#ifndef PEERFS_EXCHANGE_RESTORE_H
#define PEERFS_EXCHANGE_RESTORE_H

#include "exchange/exchange_folder.h"

/* Drop the base if a folder's store has begun another incarnation.  Call it after a reading. */
void exchange_restore_check(struct exchange_folder *f);

/* Return true from then on, until exchange_restore_rebuild() has succeeded. */
bool exchange_restore_is_pending(const struct exchange_base *base);

/* Return true if each folder has caught up since, at any time. */
bool exchange_restore_has_caught_up(struct exchange_folder folders[EXCHANGE_SIDES]);

/* Give the old entries a base.  Both sides must have been read after they caught up.  Returns false
 * if that has to be tried again. */
bool exchange_restore_rebuild(struct exchange_folder folders[EXCHANGE_SIDES]);

#endif
