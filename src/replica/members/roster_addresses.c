// SPDX-License-Identifier: MIT
/*
 * roster_addresses.c - members' addresses, from cards and from address records
 *
 * A roster record stays for ever, so addresses are in cards, which replace each other.  A member's
 * address record applies only if it is newer than its card, or if there is no card.  A device
 * writes one such record, so that it can be found by a device that has lost its cards.
 */
#include "replica/members/roster_impl.h"

#define ROOM_FOR_OTHER_RECORDS 1024

const struct cards *roster_cards(const struct roster *r)
{
	return &r->cards;
}

enum err roster_add_card(struct roster *r, struct bytes raw, uint64_t session, bool *fresh)
{
	struct stored_card held;
	struct card card;

	*fresh = false;
	if (card_decode(raw, &card) || memcmp(&card.folder, &r->folder, sizeof(r->folder)) != 0)
		return fail(ERR_MALFORMED);
	const uint32_t device = roster_device(r, &card.device);

	if (device == SEATS_NONE || r->now.at[device].role == ROLE_NONE)
		return ERR_AGAIN;
	if (cards_find(&r->cards, &card.device, &held) && held.card.counter >= card.counter)
		return ERR_OK;
	if (!card_verify(raw, &card))
		return fail(ERR_FORGED);
	const enum err e = cards_put(&r->cards, &card.device, raw, session);

	if (e)
		return e;
	roster_describe_member(r, device, &card.device);
	*fresh = true;
	return ERR_OK;
}

static const struct member_record *own_address_record(const struct roster *r)
{
	const uint32_t n = r->now.at[ROSTER_SELF].addr;

	return n == SEATS_NONE ? NULL : &r->at[n].m;
}

enum err roster_issue_card(struct roster *r, struct bytes addresses, int64_t wall_ms)
{
	const struct member_record *record = own_address_record(r);
	struct card card = {.folder = r->folder, .device = r->device.pub, .addresses = addresses};
	int64_t time_ms = record ? MAX(wall_ms, record->wall_ms) : wall_ms;
	struct stored_card last;
	struct wr w = {0};
	bool fresh;

	if (cards_find(&r->cards, &card.device, &last))
		time_ms = MAX(time_ms, card_time_ms(last.card.counter) + 1);
	card.counter = card_counter(time_ms, addresses);
	card_encode(&w, &card, &r->device);
	const enum err e = w.bad ? fail(ERR_NOMEM) : roster_add_card(r, wr_view(&w), 0, &fresh);

	wr_fini(&w);
	return e == ERR_AGAIN ? fail(ERR_REFUSED) : e;
}

bool roster_needs_address_record(const struct roster *r)
{
	const struct roster_member *self = roster_find(r, &r->device.pub);

	if (!self || self->role == ROLE_NONE || !self->addr[0])
		return false;
	return roster_spare(r) > ROOM_FOR_OTHER_RECORDS && !own_address_record(r);
}
