/* SPDX-License-Identifier: MIT */
/*
 * roster_people.h - the invitations and labels that a roster's MEMBER_PEOPLE records add up to
 *
 * A struct people describes one state of a roster.  Use it only while roster_people_is_current().
 */
#ifndef PEERFS_ROSTER_PEOPLE_H
#define PEERFS_ROSTER_PEOPLE_H

#include "codec/people_record.h"
#include "replica/members/roster.h"

/* Why an invitation does not admit a device.  If several apply, the first counts. */
enum people_bar {
	BAR_NONE,
	BAR_USED_UP,
	BAR_CANCELLED,
	BAR_USER_REMOVED, /* a device that used it was removed, and may have kept it */
	BAR_ISSUER_DEMOTED, /* its issuer has lost the admin role since */
	BAR_KEY_REVOKED, /* it was issued without knowledge of that device's revocation */
	BAR_ROLE_EXCEEDED, /* an admission gives more than the invitation's role */
	BARS
};

struct people_invitation {
	struct people_record terms;
	struct device_id issuer;
	int64_t issued_ms;
	uint32_t used; /* the number of different devices that have used it */
	enum people_bar bar; /* for every device.  Expiry is left to the caller's clock. */
	bool is_foreign; /* an admin has said that its users are another person's */
};

struct people_label {
	char person[MEMBER_NAME_MAX + 1]; /* empty if there is none */
	struct device_id author;
	bool is_default; /* It says only "not the author's computer"; person is the device's name.
			  */
	bool is_removed; /* by a label without a person */
};

struct people;

/* Read a roster, which must outlive the result.  Returns NULL if there is no memory. */
struct people *roster_people_new(struct roster *r);
void roster_people_free(struct people *p); /* accepts NULL */
bool roster_people_is_current(const struct people *p);

/* Return an invitation by its position in the roster's order, or by its token; or NULL. */
const struct people_invitation *roster_people_invitation_at(const struct people *p, uint32_t index);
const struct people_invitation *roster_people_find_invitation(const struct people *p,
							      const struct hash *token);

/* Return the reason not to admit a device with an invitation, which need not be in the roster. */
enum people_bar roster_people_bar_for(struct people *p, const struct hash *token,
				      const struct device_id *device);

/*
 * Return true if a joiner may trust a device in place of an invitation's issuer.  The device must
 * be an admin that the issuer knew as one, or that such admins have appointed since.
 */
bool roster_people_may_stand_in(struct people *p, const struct hash *token,
				const struct device_id *device);

/*
 * Return the reason for which a member would have been refused if the admins had been connected,
 * or BAR_NONE.  In the first case, *ret_admission is the hash of the record that admitted it.
 */
enum people_bar roster_people_missed_bar(struct people *p, const struct device_id *device,
					 struct hash *ret_admission);

/* Return true if a device is revoked, and set *ret_record to the hash of its last revocation. */
bool roster_people_is_revoked(const struct people *p, const struct device_id *device,
			      struct hash *ret_record);

/* Return true if an admin has dismissed the warning about a record of this or another folder. */
bool roster_people_is_approved(const struct people *p, const struct hash *record);

struct people_label roster_people_label_of(const struct people *p, const struct device_id *device);

/* Return the admin that made a valid recovery key, or NULL if the member is no such key. */
const struct device_id *roster_people_key_maker(const struct people *p,
						const struct device_id *member);

struct people_team_note { /* a PEOPLE_TEAM record */
	struct folder_id folder;
	enum people_stage stage;
	struct device_id author;
	bool is_by_admin; /* at the time */
	bool precedes_members; /* No admission comes before it, so the founder has written it. */
};

/* Get the next such record, by any author.  *cursor starts at 0. */
bool roster_people_next_team_note(const struct people *p, uint32_t *cursor,
				  struct people_team_note *ret);

#endif
