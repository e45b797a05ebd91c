/* SPDX-License-Identifier: MIT */
/*
 * team_owner.h - pass a folder's owner key on to the folders that depend on it (R24 and R29)
 *
 * The caller holds no folder's lock.
 */
#ifndef PEERFS_TEAM_OWNER_H
#define PEERFS_TEAM_OWNER_H

#include "daemon/rpc/person_view.h"
#include "person/team.h"

/* Get the owner key that a folder passes on.  Returns false if it has none, or if a former member
 * may have its words. */
bool team_owner_find_key(struct daemon *d, const struct membership *model, struct device_id *ret);

/* Compare a folder's owner key with that of its model. */
enum team_owner team_owner_judge(struct daemon *d, const struct team *team);

/* Make the model's key the folder's first owner key, if it is this device's turn. */
enum exits team_owner_set(struct daemon *d, const struct team *team, struct folders_say *say);

/* Give a guest's folder that has no owner key that of its original.  Any other folder is left as it
 * is.  Failures are logged. */
void team_owner_pass_to_guest(struct daemon *d, const struct mine *m,
			      const struct membership *folder);

#endif
