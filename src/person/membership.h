/* SPDX-License-Identifier: MIT */
/*
 * membership.h - one folder's roster, as typed values
 *
 * A struct membership is a copy, so the rules can read all folders without holding their locks.
 */
#ifndef PEERFS_MEMBERSHIP_H
#define PEERFS_MEMBERSHIP_H

#include "codec/store.h"
#include "replica/members/roster_people.h"

struct membership_seat { /* a present or former member */
	struct device_id device;
	char name[MEMBER_NAME_MAX + 1];
	enum role role; /* ROLE_NONE: it is a former member */
	bool is_key; /* a recovery key, and no computer */
	struct device_id admitted_by; /* most recently; the founder has admitted itself */
	struct people_label label;
	int64_t until_ms; /* its last day, or 0.  The caller of membership_read() sets it. */
};

struct membership_removal { /* a revocation or retirement that no recovery has undone */
	struct device_id subject, author;
	struct hash record;
	uint64_t time_ms; /* by its author's clock, and at least 1 */
	bool is_revocation;
	bool is_in_force; /* it is a revocation, and the subject is still revoked */
};

struct membership_approval { /* an admin keeps a member despite a record of any folder */
	struct hash record;
	struct device_id author;
};

struct membership_invitation { /* it is neither used up nor cancelled */
	enum role role;
	int64_t expires_ms;
	struct hash token;
	struct device_id key; /* of an offer's receiver; otherwise it is no device's */
	bool is_for_own; /* The caller sets this if the user has said so on this computer. */
};

struct membership {
	struct folder_id id; /* The caller sets these three. */
	char name[LOCAL_TEXT_MAX + 1];
	enum role own_role; /* ROLE_NONE: this computer has been removed */

	struct device_id founder;
	struct membership_seat *seats; /* sorted by device */
	struct membership_removal *removals; /* sorted by subject */
	struct membership_approval *approvals;
	struct membership_invitation *invitations;
	struct people_team_note *team_notes;
	size_t team_notes_count;
	size_t seats_count, removals_count, approvals_count, invitations_count;
};

/* Copy a roster into a struct whose arrays are empty.  Returns ERR_NOMEM.  The caller calls
 * membership_fini() in any case. */
enum err membership_read(struct membership *folder, const struct roster *roster,
			 const struct people *people) MUST_USE;
void membership_fini(struct membership *folder);

/* Returns NULL if the device has never been a member. */
const struct membership_seat *membership_seat(const struct membership *folder,
					      const struct device_id *device);

enum role membership_role(const struct membership *folder, const struct device_id *device);

/* Get the next removal of a device.  previous is NULL at the start.  Returns NULL at the end. */
const struct membership_removal *membership_next_removal(const struct membership *folder,
							 const struct device_id *subject,
							 const struct membership_removal *previous);

#define EACH_REMOVAL(r, folder, device)                                                            \
	for (const struct membership_removal *(r) = membership_next_removal(folder, device, NULL); \
	     (r); (r) = membership_next_removal(folder, device, r))

/* Return true if a folder has had a note from its start.  A thief can only add later ones. */
bool membership_was_founded_with(const struct membership *folder, struct hash value);

/* Get the value with which the founder of a guest's folder names its original there (R29). */
struct hash membership_guest_link(const struct folder_id *folder, const struct folder_id *original);

/* Return true if a folder is a guest's, for a directory of original. */
bool membership_is_guest_folder(const struct membership *folder, const struct membership *original);

/* Return the note in a model with which author, or else anybody, has announced a folder; or NULL.
 */
const struct people_team_note *membership_announcement(const struct membership *model,
						       const struct folder_id *folder,
						       const struct device_id *author);

#endif
