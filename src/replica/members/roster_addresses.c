// SPDX-License-Identifier: MIT
/*
 * roster_addresses.c - members' addresses, from cards and from address records
 *
 * A roster record stays for ever, so addresses are in cards, which replace each other.  A member's
 * address record applies only if it is newer than its card, or if there is no card.  A device
 * writes such a record in two cases:
 *
 *  1. It has none yet.  So a member can be found by a device that has lost its cards.
 *  2. Its addresses have changed, and a member cannot read cards.  This is rate-limited.
 */
#include "base/duration.h"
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

/* The limit is computed from this device's records, so that a restart does not reset it. */
static int64_t rate_limit_wait_ms(const struct roster *r, int64_t wall_ms)
{
	int64_t spent_ms = 0;

	for (const struct record_held *h = r->at; h < r->at + r->count; h++) {
		/* A record from the future was written while the clock was wrong. */
		if (h->author == ROSTER_SELF && h->m.kind == MEMBER_ADDR && h->m.wall_ms <= wall_ms)
			spent_ms = MIN(MAX(spent_ms, h->m.wall_ms) + DAY_MS,
				       MAX(h->m.wall_ms, 0) + ROSTER_ADDRESS_BURST * DAY_MS);
	}
	return MAX(spent_ms - (ROSTER_ADDRESS_BURST - 1) * DAY_MS - wall_ms, 0);
}

int64_t roster_address_record_wait_ms(const struct roster *r, int64_t wall_ms)
{
	const struct member_record *record = own_address_record(r);
	const struct roster_member *self = roster_find(r, &r->device.pub);

	if (!self || self->role == ROLE_NONE || !self->addr[0] ||
	    roster_spare(r) <= ROOM_FOR_OTHER_RECORDS)
		return -1;
	if (!record)
		return 0;
	if (bytes_equal(record->text, bytes_text(self->addr)) || !roster_has_old_member(r))
		return -1;
	return rate_limit_wait_ms(r, wall_ms);
}
