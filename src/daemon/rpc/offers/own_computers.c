// SPDX-License-Identifier: MIT
/*
 * own_computers.c - which devices are the user's own
 *
 * I1  A device is the user's only if the user has said so on this device, or on a computer that was
 *     confirmed here as an admin and is still a member.
 * I2  The user's word on this device overrides what other computers say.
 * I3  A revocation ends a confirmation for good.
 */
#include "daemon/rpc/offers/own_computers.h"
#include "base/cleanup.h"
#include "daemon/rpc/offer_state.h"
#include "os/clock.h"
#include "replica/parts/peers/node_people.h"

enum err own_computers_confirm(const struct device_id *device, enum role role)
{
	const uint8_t value = (uint8_t)role;

	return offer_state_put(OFFERS_OWN, device->b, (struct bytes){&value, 1});
}

/* ---- pairings ---- */

/* A pairing shows only the other device's name.  Its key is known when it has joined. */
enum err own_computers_expect(const struct invitation *invitation)
{
	uint8_t expiry[sizeof(uint64_t)];
	struct hash token;

	hash_blake(BYTES_OF(invitation->secret), &token);
	bytes_put_u64(expiry, (uint64_t)invitation->expires_ms);
	return offer_state_put(OFFERS_PAIRINGS, token.b, BYTES_OF(expiry));
}

/* Another admin could put the token into an admission of any device, so the author matters. */
static bool find_admission(struct daemon *d, const uint8_t token[HASH_LEN],
			   struct offer_wire_own *ret)
{
	const struct member_record *m;
	bool is_found = false;
	struct folder *f;
	struct hash unused;

	for (uint32_t i = 0; !is_found && (f = loop_at(d->loop, i)); loop_put(d->loop, f), i++) {
		host_lock(f->host);
		const struct roster *roster = node_people_roster(host_node(f->host));

		for (uint32_t k = 0; !is_found && (m = roster_next_said(roster, &k, &unused));) {
			is_found = m->kind == MEMBER_ADD &&
				   device_equal(&m->author, &d->device.pub) &&
				   memcmp(m->token.b, token, HASH_LEN) == 0;
			*ret = (struct offer_wire_own){m->subject, (enum role)m->role};
		}
		host_unlock(f->host);
	}
	return is_found;
}

static void complete_pairings(struct daemon *d)
{
	struct offer_state_cursor token = {0};
	auto_wr value = {0};

	while (offer_state_next(OFFERS_PAIRINGS, &token, &value)) {
		struct rd expiry = rd_of(wr_view(&value));
		struct offer_wire_own joiner;
		const bool has_ended = find_admission(d, token.key, &joiner)
					       ? !own_computers_confirm(&joiner.device, joiner.role)
					       : clock_wall_ms() > (int64_t)rd_u64(&expiry);

		if (has_ended)
			offer_state_remove(OFFERS_PAIRINGS, token.key);
	}
}

/* ---- the list ---- */

const struct own_computer *own_computers_find(const struct own_computers *list,
					      const struct device_id *device)
{
	for (size_t k = 0; k < list->count; k++)
		if (device_equal(&list->at[k].computer.device, device))
			return &list->at[k];
	return NULL;
}

static void add(struct own_computers *list, const struct computer *c, enum role role,
		bool is_confirmed_here)
{
	if (c->standing != STANDING_MEMBER)
		return;
	if (list->count == ARRAY_LEN(list->at) || own_computers_find(list, &c->device))
		return;
	list->at[list->count++] =
		(struct own_computer){*c, MIN(role, c->highest_role), is_confirmed_here};
}

static void add_confirmed(struct daemon *d, struct own_computers *list)
{
	struct offer_state_cursor cursor = {0};
	struct device_id device;
	auto_wr value = {0};

	while (offer_state_next(OFFERS_OWN, &cursor, &value)) {
		if (value.len != 1 || value.at[0] == ROLE_NONE)
			continue;
		memcpy(device.b, cursor.key, sizeof(device.b));
		const struct computer c = computers_find(d, &device);

		if (c.standing == STANDING_REVOKED) /* I3 */
			offer_state_remove(OFFERS_OWN, device.b);
		add(list, &c, (enum role)value.at[0], true);
	}
}

static void add_reported(struct daemon *d, const struct own_computer *by,
			 struct own_computers *list)
{
	struct offer_wire_message message;
	struct offer_wire_own reported;
	auto_wr value = {0};

	assert(by->is_confirmed_here); /* I1 */
	if (by->role != ROLE_ADMIN)
		return;
	if (!offer_state_get(OFFERS_MESSAGES, by->computer.device.b, &value) ||
	    offer_wire_decode(wr_view(&value), &message))
		return;
	while (offer_wire_next_own(&message.own, &reported)) {
		if (offer_state_get(OFFERS_OWN, reported.device.b, NULL)) /* I2 */
			continue;
		const struct computer c = computers_find(d, &reported.device);

		add(list, &c, reported.role, false);
	}
}

struct own_computers *own_computers_list(struct daemon *d)
{
	struct own_computers *list = calloc(1, sizeof(*list));

	if (!list)
		return NULL;
	complete_pairings(d);
	add_confirmed(d, list);
	for (size_t k = 0, confirmed = list->count; k < confirmed; k++)
		add_reported(d, &list->at[k], list);
	return list;
}

void own_computers_write(const struct own_computers *list, const struct device_id *to, struct wr *w)
{
	const struct own_computer *receiver = own_computers_find(list, to);

	if (!receiver || receiver->role == ROLE_HELPER) /* Nobody else needs to know. */
		return;
	for (const struct own_computer *c = list->at; c < list->at + list->count; c++)
		if (c->is_confirmed_here && c != receiver)
			offer_wire_put_own(w,
					   &(struct offer_wire_own){c->computer.device, c->role});
}
