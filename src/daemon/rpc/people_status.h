/* SPDX-License-Identifier: MIT */
/* people_status.h - invitations, labels and doubtful members, as JSON; see peerfs-json(5) */
#ifndef PEERFS_PEOPLE_STATUS_H
#define PEERFS_PEOPLE_STATUS_H

#include "daemon/rpc/method.h"
#include "daemon/rpc/person_view.h"

#define PEOPLE_STATUS_ID_BYTES 6 /* of its token, by which users name an invitation */

/* Add a member's "person" and "labelled_by", if it has a label, and a recovery key's "made_by".
 * A default label also adds "person_unknown". */
void people_status_add_owner(const struct folder *f, const struct device_id *device,
			     json_t *member);

/* Add "until_ms" and "access" if a member has a date. */
void people_status_add_date(const struct folder *f, const struct device_id *device, json_t *to);

/*
 * Add the open "invitations" and the "other_admins".  If revoked is not NULL, also add that
 * device's "ended_invitations", "recovery_keys" and "admitted".  Returns false if there is no
 * memory.
 */
bool people_status_add_access(const struct folder *f, const struct device_id *revoked, json_t *to);

/* Add "removed_by" if another device has removed this one, and "refused_by" if that is disputed.
 * Add "access_ended_by" if a member says that this device's date has passed. */
void people_status_add_removal(struct daemon *d, const struct folder *f, json_t *to);

/* Return the key "unaware_members" of a folder's status. */
json_t *people_status_unaware(struct host *h, const struct node_member *members, uint32_t count);

/* Return true if "revoke" applies to a device that is not a member. */
bool people_status_is_revocable(const struct folder *f, const struct device_id *device);

/* Return true if only an admin may accept or reject the changes of this author. */
bool people_status_needs_admin(const struct node_member *author);

/* Return the members that an admin should revoke or approve: a list for each folder's name. Without
 * a view, revocations in other folders are left out. */
json_t *people_status_doubts(struct daemon *d, const struct person_view *view);

#endif
