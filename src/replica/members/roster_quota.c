// SPDX-License-Identifier: MIT
/*
 * roster_quota.c - how many records a device may write
 *
 * The roster has no size limit: roster_add() takes every valid record.  Any limit on the records
 * that a device holds would depend on their order of arrival.  Two members would keep different
 * records, and each would then refuse all that descend from the other's, revocations included.
 *
 * A quota on the ancestors of a record would not stop a flood either, because a hostile member can
 * give all its records the same parent.  So the limits apply only where a record enters the folder:
 *
 *  1. A device that is not an admin has a quota.  It stops writing before it has used it up.
 *  2. Once it is used up, members refuse that device's records in their sessions with that device.
 *     They still take them from any other member, so they all end up with the same records.
 *     The same goes for a second retirement, because concurrent ones are expensive to evaluate.
 */
#include "replica/members/roster_impl.h"

static bool is_essential(uint8_t kind)
{
	return kind != MEMBER_ADD && kind != MEMBER_ACCEPT && kind != MEMBER_KEEP &&
	       kind != MEMBER_COPIES && kind != MEMBER_HELPER_KEEP && kind != MEMBER_RENAME;
}

static uint32_t left(uint64_t limit, uint64_t used)
{
	return (uint32_t)MIN(limit - MIN(limit, used), UINT32_MAX);
}

static uint32_t quota_left(const struct roster *r, uint32_t device)
{
	const struct seat *seat = &r->now.at[device];

	if (seat->role == ROLE_ADMIN)
		return UINT32_MAX;
	return left((uint64_t)seat->quotas * ROSTER_QUOTA, seat->quota_used);
}

bool roster_is_large(const struct roster *r)
{
	return r->count >= ROSTER_OLD_MAX || r->now.members >= MEMBERS_MAX;
}

uint32_t roster_spare(const struct roster *r)
{
	return left(quota_left(r, ROSTER_SELF), ROSTER_QUOTA_RESERVE);
}

bool roster_has_room_for(const struct roster *r, uint8_t kind)
{
	if (is_essential(kind))
		return quota_left(r, ROSTER_SELF) > 0;
	return roster_spare(r) > 0;
}

static bool has_used_quota(const struct roster *r, const struct device_id *d)
{
	const uint32_t device = roster_device(r, d);

	return device != SEATS_NONE && r->now.at[device].ever && !quota_left(r, device);
}

static bool leaves_again(const struct roster *r, struct bytes record,
			 const struct device_id *sender)
{
	struct member_record m;
	struct hash hash;

	if (!r->now.has_owner || roster_role(r, sender) != ROLE_NONE || member_decode(record, &m))
		return false;
	vector_unref(m.vec);
	if (m.kind != MEMBER_RETIRE || !device_equal(&m.author, sender) ||
	    !device_equal(&m.subject, sender))
		return false;
	hash_blake(record, &hash);
	return !roster_has(r, &hash);
}

bool roster_exceeds_quota(const struct roster *r, struct bytes record,
			  const struct device_id *sender)
{
	struct member_record m;
	struct hash hash;

	if (sender && leaves_again(r, record, sender))
		return true;
	if ((sender && !has_used_quota(r, sender)) || member_decode(record, &m))
		return false;
	vector_unref(m.vec);
	if (sender && !device_equal(sender, &m.author))
		return false;
	hash_blake(record, &hash);
	return has_used_quota(r, &m.author) && !roster_has(r, &hash);
}
