/* SPDX-License-Identifier: MIT */
/*
 * guest_access.h - make the roster of a guest's folder obey the record of its share
 *
 * Any admin of the original changes the record, but only the inviting computer is certain to be an
 * admin of the guest's folder, and only it can tell his computers from its user's.  It therefore
 * copies the role and the date into that roster.  dependents.h carries out a revocation.
 *
 * The caller holds no folder's lock.
 */
#ifndef PEERFS_GUEST_ACCESS_H
#define PEERFS_GUEST_ACCESS_H

#include "daemon/rpc/person_view.h"

/* Return true if this computer has invited a folder's guest, and an admin has revoked him. */
bool guest_access_is_revoked(struct daemon *d, const struct mine *mine,
			     const struct membership *folder);

/* Return true if a member of a guest's folder is one of his computers. */
bool guest_access_is_guest(const struct mine *mine, const struct membership *original,
			   const struct membership_seat *seat);

/* Write the roles and dates that are due in a folder, if this computer has invited its guest. */
enum exits guest_access_apply(struct daemon *d, const char *name, struct folders_say *say);

/* Do that in each folder of a view.  Failures are logged. */
void guest_access_review(struct daemon *d, const struct person_view *view);

#endif
