// SPDX-License-Identifier: MIT
/*
 * roster_owner.c - queries about the owner key, and the records that make and use it
 *
 * An owner key is first admitted as an ordinary recovery key.  Its OWNER record follows only when
 * its words are safe, because that record cannot be taken back.
 */
#include "replica/members/roster_owner.h"
#include "base/cleanup.h"
#include "replica/members/owner_pin.h"
#include "replica/members/roster_impl.h"

static const struct roster_member *member_by_number(const struct roster *r, uint32_t device)
{
	return r->member_of[device] == SEATS_NONE ? NULL : &r->members[r->member_of[device]];
}

static struct owner_key describe(const struct roster *r, uint32_t record)
{
	const struct ancestry_record *owner = &r->ancestry.at[record];

	return (struct owner_key){r->at[record].hash, member_by_number(r, owner->subject),
				  member_by_number(r, owner->author)};
}

bool roster_owner_key(const struct roster *r, struct owner_key *ret)
{
	if (r->rule.pin == ANCESTRY_NONE)
		return false;
	*ret = describe(r, r->rule.pin);
	return true;
}

bool roster_owner_is(const struct roster *r, const struct device_id *device)
{
	const uint32_t number = roster_device(r, device);

	return number != SEATS_NONE && r->now.at[number].is_owner;
}

int64_t roster_owner_since_ms(const struct roster *r)
{
	const struct ancestry *a = &r->ancestry;
	const struct seat *self = &r->now.at[ROSTER_SELF];

	if (r->rule.pin == ANCESTRY_NONE || !self->ever ||
	    ancestry_precedes(a, r->rule.pin, self->named))
		return 0;
	if (a->at[r->rule.pin].author == ROSTER_SELF)
		return 0;
	for (uint32_t k = a->count; k-- > r->rule.pin;)
		if (a->at[k].kind == MEMBER_PIN && a->at[k].author == ROSTER_SELF)
			return r->at[k].m.wall_ms;
	return 0;
}

const struct roster_member *roster_owner_next_rival(const struct roster *r, uint32_t *cursor,
						    struct owner_key *ret)
{
	while (*cursor < r->now.members) {
		const struct roster_member *m = &r->members[(*cursor)++];
		const uint32_t device = roster_device(r, &m->device);
		/* A member that is offline will follow a successor by itself. */
		const uint32_t theirs =
			owner_pin_heir(&r->ancestry, owner_pin_stated_by(&r->ancestry, device));

		if (m->role == ROLE_NONE || device == ROSTER_SELF)
			continue;
		if (theirs == ANCESTRY_NONE || theirs == r->rule.pin)
			continue;
		*ret = describe(r, theirs);
		return m;
	}
	return NULL;
}

bool roster_owner_has_replaced(const struct roster *r, const struct owner_key *other)
{
	const struct ancestry *a = &r->ancestry;
	const uint32_t record = roster_number(r->by_hash, other->record.b);

	assert(record != SEATS_NONE);
	for (uint32_t k = r->rule.pin; k != ANCESTRY_NONE; k = a->at[k].under)
		if (a->at[k].under == record)
			return true;
	return false;
}

static bool has_rival_admin(const struct roster *r)
{
	const struct roster_member *m;
	struct owner_key unused;

	for (uint32_t cursor = 0; (m = roster_owner_next_rival(r, &cursor, &unused));)
		if (m->role == ROLE_ADMIN)
			return true;
	return false;
}

static bool can_change_roles(uint8_t kind)
{
	return ancestry_is_decision(kind) || kind == MEMBER_OWNER || kind == MEMBER_RECOVER ||
	       kind == MEMBER_PIN;
}

bool roster_owner_defers_new_key(const struct roster *r, uint32_t epoch)
{
	const struct epoch_records *list = roster_find_epoch(r, epoch);

	assert(list);
	if (!has_rival_admin(r))
		return false;
	/* The maker of the key must have known of every change, regardless of who wrote its
	 * records. */
	for (uint32_t k = 0; k < r->count; k++) {
		if (!can_change_roles(r->ancestry.at[k].kind))
			continue;
		for (uint32_t n = list->first; n != SEATS_NONE; n = r->at[n].next_of_epoch)
			if (!ancestry_precedes(&r->ancestry, k, n))
				return false;
	}
	return true;
}

const struct roster_member *roster_owner_next_recovery_key(const struct roster *r, uint32_t *cursor)
{
	while (*cursor < r->now.members) {
		const struct roster_member *m = &r->members[(*cursor)++];

		if (m->sheet && m->role == ROLE_ADMIN)
			return m;
	}
	return NULL;
}

bool roster_owner_next_record(const struct roster *r, uint32_t *cursor, struct owner_key *ret)
{
	const struct ancestry *a = &r->ancestry;
	uint32_t k = *cursor ? a->at[*cursor - 1].earlier : a->last_list;

	while (k != ANCESTRY_NONE && a->at[k].kind != MEMBER_OWNER)
		k = a->at[k].earlier;
	if (k == ANCESTRY_NONE)
		return false;
	*cursor = k + 1;
	*ret = describe(r, k);
	return true;
}

bool roster_owner_has_heir(const struct roster *r, const struct device_id *former,
			   const struct device_id *heir)
{
	const struct ancestry *a = &r->ancestry;
	const uint32_t from = roster_device(r, former), to = roster_device(r, heir);

	for (uint32_t k = a->last_list; from != to && k != ANCESTRY_NONE; k = a->at[k].earlier)
		if (a->at[k].kind == MEMBER_OWNER && a->at[k].subject == from &&
		    a->at[owner_pin_heir(a, k)].subject == to)
			return true;
	return false;
}

bool roster_owner_find(const struct roster *r, struct bytes prefix, struct hash *ret)
{
	const struct ancestry *a = &r->ancestry;
	uint32_t matches = 0;

	assert(prefix.len <= HASH_LEN);
	for (uint32_t k = a->last_list; k != ANCESTRY_NONE; k = a->at[k].earlier) {
		if (a->at[k].kind != MEMBER_OWNER ||
		    memcmp(r->at[k].hash.b, prefix.at, prefix.len) != 0)
			continue;
		*ret = r->at[k].hash;
		matches++;
	}
	return matches == 1;
}

bool roster_owner_would_mislead(const struct roster *r, const struct device_id *device)
{
	const uint32_t number = roster_device(r, device);

	return number != SEATS_NONE && owner_pin_is_preset(&r->ancestry, number, r->rule.pin);
}

enum role roster_owner_restorable_role(const struct roster *r, const struct device_id *device)
{
	const uint32_t number = roster_device(r, device);

	if (r->rule.pin == ANCESTRY_NONE || number == SEATS_NONE)
		return ROLE_NONE;
	return owner_rule_restorable_role(&r->rule, number);
}

bool roster_owner_has_recovered_since(const struct roster *r, const struct hash *head)
{
	const struct ancestry *a = &r->ancestry;
	const uint32_t record = head ? roster_number(r->by_hash, head->b) : SEATS_NONE;

	for (uint32_t k = a->last_list; k != ANCESTRY_NONE; k = a->at[k].earlier) {
		if (a->at[k].kind != MEMBER_RECOVER ||
		    r->rule.at[k].effect[VIEW_WHOLE] != EFFECT_LIST)
			continue;
		if (record == SEATS_NONE || !ancestry_precedes(a, k, record))
			return true;
	}
	return false;
}

/* ---- writing ---- */

enum owner_obstacle roster_owner_obstacle(const struct roster *r, enum owner_action action,
					  const struct roster_member **ret_member)
{
	*ret_member = NULL;
	if (r->now.at[ROSTER_SELF].role != ROLE_ADMIN)
		return OBSTACLE_NOT_ADMIN;
	if (r->now.has_owner)
		return action == OWNER_FIRST ? OBSTACLE_HAS_OWNER : OBSTACLE_NONE;
	if (action == OWNER_SUCCEED)
		return OBSTACLE_NO_OWNER;
	if (r->now.forbidden & RULE_OWNER_KEY)
		return OBSTACLE_COMPATIBLE;
	const uint32_t old = roster_find_without_owner_rule(r, &r->now);
	const uint32_t senior = roster_find_senior(r);

	if (old != SEATS_NONE) {
		*ret_member = member_by_number(r, old);
		return OBSTACLE_OLD_MEMBER;
	}
	if (action == OWNER_REPLACE || senior == ROSTER_SELF)
		return OBSTACLE_NONE;
	*ret_member = senior == SEATS_NONE ? NULL : member_by_number(r, senior);
	return OBSTACLE_NOT_SENIOR;
}

bool roster_owner_has_many_heads(const struct roster *r)
{
	return r->heads > MEMBER_PARENTS_MAX;
}

static enum err write_record(struct roster *r, uint8_t kind, const struct owner_record *o,
			     int64_t wall_ms, struct wr *w)
{
	auto_wr body = {0};

	if (roster_owner_has_many_heads(
		    r)) /* It might not descend from the record that it names. */
		return fail(ERR_AGAIN);
	owner_record_encode(&body, kind, o);
	if (body.bad)
		return fail(ERR_NOMEM);
	const struct member_record m = {
		.kind = kind, .subject = r->device.pub, .unknown = wr_view(&body)};

	return roster_write(r, &m, wall_ms, w);
}

enum err roster_owner_write_key(struct roster *r, enum owner_action action,
				const struct owner_record *o, int64_t wall_ms, struct wr *w)
{
	const struct roster_member *key = roster_find(r, &o->key), *unused;
	struct owner_record body = {.key = o->key};
	struct owner_key old = {.key = NULL};
	auto_wr members = {0};

	if (roster_owner_obstacle(r, action, &unused) != OBSTACLE_NONE)
		return fail(ERR_REFUSED);
	if (roster_owner_key(r, &old))
		body.under = old.record;
	if (!key || !key->sheet || key->role != ROLE_ADMIN || key == old.key)
		return fail(ERR_INVAL);
	if (action == OWNER_SUCCEED) {
		assert(old.key);
		memcpy(body.appointment, o->appointment, sizeof(body.appointment));
		if (!owner_record_is_appointed(&body, &r->device.pub, &old.key->device))
			return fail(ERR_FORGED);
	}
	for (const struct roster_member *m = r->members; m < r->members + r->now.members; m++)
		if (m->role != ROLE_NONE && m != old.key)
			owner_record_add_member(&members, &m->device, m->role);
	owner_record_sort(&members);
	body.members = wr_view(&members);
	return members.bad ? fail(ERR_NOMEM) : write_record(r, MEMBER_OWNER, &body, wall_ms, w);
}

enum err roster_owner_write_recovery(struct roster *r, struct bytes members, int64_t wall_ms,
				     struct wr *w)
{
	if (!r->now.at[ROSTER_SELF].is_owner)
		return fail(ERR_REFUSED);
	const struct owner_record body = {.under = r->at[r->rule.pin].hash, .members = members};

	return write_record(r, MEMBER_RECOVER, &body, wall_ms, w);
}

bool roster_owner_is_unstated(const struct roster *r)
{
	return owner_pin_stated_by(&r->ancestry, ROSTER_SELF) != r->rule.pin;
}

enum err roster_owner_write_pin(struct roster *r, const struct hash *record, int64_t wall_ms,
				struct wr *w)
{
	const uint32_t number = roster_number(r->by_hash, record->b);

	if (number == SEATS_NONE || r->ancestry.at[number].kind != MEMBER_OWNER)
		return fail(ERR_NOENT);
	if (owner_pin_heir(&r->ancestry, number) != number)
		return fail(ERR_EXIST);
	return write_record(r, MEMBER_PIN, &(struct owner_record){.under = *record}, wall_ms, w);
}
