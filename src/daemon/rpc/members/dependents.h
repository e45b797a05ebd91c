/* SPDX-License-Identifier: MIT */
/*
 * dependents.h - revocations in the folders that depend on another
 *
 * A folder that was created like a model depends on that model, and a guest's folder depends on its
 * original.  src/person/README.md has the rules.  The caller holds no folder's lock.
 */
#ifndef PEERFS_DEPENDENTS_H
#define PEERFS_DEPENDENTS_H

#include "daemon/rpc/person_view.h"
#include <jansson.h>

/* Return true if the folder of that name is a dependent one, and this device is its admin. */
bool dependents_includes(const struct person_view *view, const char *name);

/* Revoke a member of a dependent folder.  First cancel the offers to it and, unless it is a
 * recovery key, all printed invitations.  The errors are those of EV_ADMIT, and ERR_ROFS. */
enum err dependents_revoke(struct folder *f, const struct device_id *device) MUST_USE;

/* Carry out the revocations that are due in one folder: those that were made in its model or
 * original (R26 and R30), and that of its guest. */
enum exits dependents_follow(struct daemon *d, const char *name, struct folders_say *say);

/* Do that in each dependent folder of a view.  Failures are logged. */
void dependents_review(struct daemon *d, const struct person_view *view);

/* Record in the model which of its revoked devices are no members of the folder (R27). */
enum exits dependents_write_receipts(struct daemon *d, const struct membership *folder,
				     const struct membership *model, struct folders_say *say);

/* Return a new array with the "name" and the open printed "invitations" of each dependent folder.
 */
json_t *dependents_list_invitations(struct daemon *d, const struct person_view *view);

/* Reduce such an array to the invitations that are no longer open. */
void dependents_select_ended(struct daemon *d, json_t *folders);

#endif
