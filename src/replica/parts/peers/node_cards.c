// SPDX-License-Identifier: MIT
/*
 * node_cards.c - announce this device's addresses, and exchange address cards with the members
 *
 * When a session starts, each side sends a digest of its cards.  If that differs, the other side
 * replies with an index of its own, and is sent the cards that it lacks.  After that, each new card
 * is pushed to every peer except the one that it came from.  Helpers take part like any member.
 *
 * A card can overtake the admission of its device.  It is then dropped, and the index is sent again
 * once the roster has grown.  The index is also sent again when a member's removal deletes a card,
 * because the device may have been invited again, and the peers assume that its card is here.
 *
 * I1  a peer is sent cards at a limited rate, and only the newest card of each device
 */
#include "replica/parts/peers/node_cards.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/keeping/node_dial.h"

/* Two machines with one key would supersede each other's cards for ever. */
#define REISSUES_PER_START 4

struct node_cards {
	uint32_t reissues; /* since the start */
	uint32_t records; /* the roster's size when record_usec was computed */
	uint64_t serial; /* likewise of the cards */
	uint64_t record_usec; /* when an address record is due; 0: none is */
};

static_assert(MEMBERS_MAX <= WIRE_CARDS_MAX, "all cards fit into one message");

static bool takes_cards(const struct peer *p)
{
	return !p->joining && !p->we_join;
}

uint64_t node_cards_serial(const struct node *n)
{
	return roster_cards(n->roster)->serial;
}

/* ---- this device's addresses ---- */

static enum err write_record_if_due(struct node *n)
{
	if (!roster_needs_address_record(n->roster))
		return ERR_OK;
	return node_roster_join_heads(n); /* that record states the current addresses */
}

enum err node_cards_on_addr(struct node *n, struct event *ev)
{
	const struct roster_member *self = roster_find(n->roster, &n->config.device.pub);
	struct stored_card own;

	if (!member_addresses_ok(ev->addr.text))
		return fail(ERR_INVAL);
	if (!self)
		return ERR_OK;
	const bool is_known = bytes_equal(bytes_text(self->addr), ev->addr.text);

	if (is_known && cards_find(roster_cards(n->roster), &self->device, &own))
		return ERR_OK;
	const enum err e = roster_issue_card(n->roster, ev->addr.text, n->step.wall_ms);

	return e ? e : write_record_if_due(n);
}

static void schedule_record(struct node *n)
{
	n->cards->records = roster_records(n->roster);
	n->cards->serial = node_cards_serial(n);
	n->cards->record_usec = roster_needs_address_record(n->roster) ? MAX(n->step.now, 1U) : 0;
}

static enum err node_cards_tick(struct node *n)
{
	if (!n->cards->record_usec || n->cards->record_usec > n->step.now)
		return ERR_OK;
	n->cards->record_usec = 0;
	const enum err e = write_record_if_due(n);

	if (!e)
		schedule_record(n);
	return e;
}

/* ---- sending ---- */

static void append_card(struct wire_message *m, struct wr *list, struct bytes card)
{
	m->roster.count++;
	wr_u32(list, (uint32_t)card.len);
	wr_bytes(list, card);
	m->roster.rest = wr_view(list);
}

void node_cards_save(const struct node *n, struct wr *w)
{
	struct wire_message m = {.type = WIRE_CARDS};
	struct wr list = {0};

	for (struct stored_card c = {0}; cards_next(roster_cards(n->roster), &c);)
		append_card(&m, &list, c.raw);
	if (list.bad)
		w->bad = true;
	else
		wire_encode(w, &m);
	wr_fini(&list);
}

static uint64_t send_due(const struct peer *p) /* I1 */
{
	const uint64_t ahead = (NODE_CARDS_BURST - 1) * NODE_CARDS_INTERVAL_USEC;

	return p->cards.spent_usec - MIN(p->cards.spent_usec, ahead);
}

/* Return true if an index has a card, or a newer one.  Entries before the card's are consumed. */
static bool index_has(struct rd *index, const struct card *card)
{
	while (rd_left(index)) {
		struct rd entry = *index;
		const int order =
			memcmp(rd_span(&entry, WIRE_CARD_PREFIX), card->device.b, WIRE_CARD_PREFIX);
		const uint64_t counter = rd_u64(&entry);

		if (order > 0)
			break;
		*index = entry;
		if (order == 0)
			return counter >= card->counter;
	}
	return false;
}

static bool is_owed_card(const struct peer *p, const struct stored_card *c)
{
	return p->cards.is_owed_all || (c->serial > p->cards.sent && c->session != p->session);
}

/* Send the cards that an index lacks or, if index is NULL, those that the peer was not sent yet. */
static enum err send_cards(struct node *n, struct peer *to, struct rd *index)
{
	struct wire_message m = {.type = WIRE_CARDS};
	struct wr list = {0};
	enum err e = ERR_OK;

	for (struct stored_card c = {0}; cards_next(roster_cards(n->roster), &c);)
		if (index ? !index_has(index, &c.card) : is_owed_card(to, &c))
			append_card(&m, &list, c.raw);
	to->cards.sent = node_cards_serial(n);
	to->cards.is_owed_all = false;
	if (m.roster.count) {
		to->cards.spent_usec =
			MAX(to->cards.spent_usec, n->step.now) + NODE_CARDS_INTERVAL_USEC;
		e = list.bad ? fail(ERR_NOMEM) : step_send(&n->step, to->session, &m);
	}
	wr_fini(&list);
	return e;
}

static void write_index(const struct node *n, struct wr *w)
{
	for (struct stored_card c = {0}; cards_next(roster_cards(n->roster), &c);) {
		wr_raw(w, c.card.device.b, WIRE_CARD_PREFIX);
		wr_u64(w, c.card.counter);
	}
}

/* Send the index or its digest.  Nothing is sent if the digest equals unless, which may be NULL. */
static enum err send_summary(struct node *n, const struct peer *to, enum wire_type type,
			     const struct hash *unless)
{
	struct wire_message m = {.type = (uint8_t)type};
	struct wr index = {0};
	struct hash digest;
	enum err e = ERR_OK;

	write_index(n, &index);
	hash_blake(wr_view(&index), &digest);
	if (type == WIRE_CARD_DIGEST)
		m.card_digest = digest;
	else
		m.card_index = wr_view(&index);
	if (index.bad)
		e = fail(ERR_NOMEM);
	else if (!unless || memcmp(unless, &digest, sizeof(digest)) != 0)
		e = step_send(&n->step, to->session, &m);
	wr_fini(&index);
	return e;
}

static bool is_owed_cards(const struct node *n, const struct peer *p)
{
	return takes_cards(p) && p->cards.is_greeted && p->cards.sent != node_cards_serial(n);
}

static enum err serve(struct node *n, struct peer *p)
{
	const uint32_t removals = roster_cards(n->roster)->removals;
	struct peer_cards *state = &p->cards;

	state->is_greeted |= p->joining; /* a joiner gets all cards, right after the roster */
	if (!takes_cards(p))
		return ERR_OK;
	if (!state->is_greeted) {
		state->is_greeted = true;
		state->sent = node_cards_serial(n);
		state->removals = removals;
		return state->sent ? send_summary(n, p, WIRE_CARD_DIGEST, NULL) : ERR_OK;
	}
	if (state->removals != removals ||
	    (state->has_dropped && state->dropped_at != roster_records(n->roster))) {
		state->removals = removals;
		state->has_dropped = false;
		const enum err e = send_summary(n, p, WIRE_CARD_INDEX, NULL);

		if (e)
			return e;
	}
	return is_owed_cards(n, p) && send_due(p) <= n->step.now ? send_cards(n, p, NULL) : ERR_OK;
}

static enum err node_cards_end_step(struct node *n, const struct event *ev)
{
	if (n->cards->records != roster_records(n->roster) ||
	    n->cards->serial != node_cards_serial(n))
		schedule_record(n);
	for (uint32_t k = 0; k < spread_count(n->spread); k++) {
		const enum err e = serve(n, spread_at(n->spread, k));

		(void)ev;
		if (e)
			return e;
	}
	return ERR_OK;
}

static uint64_t node_cards_deadline(const struct node *n)
{
	uint64_t due = n->cards->record_usec ? n->cards->record_usec : UINT64_MAX;

	for (uint32_t k = 0; k < spread_count(n->spread); k++)
		if (is_owed_cards(n, spread_at(n->spread, k)))
			due = MIN(due, send_due(spread_at(n->spread, k)));
	return due;
}

/* ---- receiving ---- */

/* Add the cards of a message.  from is NULL for saved cards. */
static enum err add_cards(struct node *n, struct peer *from, struct bytes list)
{
	const uint64_t before = node_cards_serial(n);
	enum err e = ERR_OK;
	struct bytes card;
	bool fresh;

	while (!e && wire_roster_next(&list, &card)) {
		e = roster_add_card(n->roster, card, from ? from->session : 0, &fresh);
		if (e == ERR_AGAIN && from) {
			from->cards.has_dropped = true;
			from->cards.dropped_at = roster_records(n->roster);
		}
		e = e == ERR_AGAIN ? ERR_OK : e;
	}
	if (node_cards_serial(n) != before)
		node_dial_all(n);
	return e;
}

/* After its store was restored, a device can learn of a newer card of its own that is wrong now. */
static enum err take_cards(struct node *n, struct peer *from, struct bytes list)
{
	const struct roster_member *self = roster_find(n->roster, &n->config.device.pub);
	char own[ROSTER_ADDR_MAX] = "";

	if (self)
		memcpy(own, self->addr, sizeof(own));
	const enum err e = add_cards(n, from, list);

	if (e || !own[0] || strcmp(own, self->addr) == 0 ||
	    n->cards->reissues == REISSUES_PER_START)
		return e;
	n->cards->reissues++;
	return roster_issue_card(n->roster, bytes_text(own), n->step.wall_ms);
}

static enum err decode(struct bytes message, struct wire_message *ret)
{
	if (!message.len || message.at[0] < WIRE_CARDS || message.at[0] > WIRE_CARD_INDEX)
		return fail(ERR_MALFORMED);
	return wire_decode(message, ret);
}

enum err node_cards_on_load(struct node *n, struct event *ev)
{
	struct wire_message m;

	if (decode(ev->message.bytes, &m) || m.type != WIRE_CARDS)
		return fail(ERR_MALFORMED);
	return add_cards(n, NULL, m.roster.rest);
}

enum err node_cards_on_message(struct node *n, struct event *ev)
{
	struct peer *from = spread_find(n->spread, ev->peer);
	struct wire_message m;

	if (!from || decode(ev->message.bytes, &m))
		return fail(ERR_MALFORMED);
	if (!takes_cards(from))
		return ERR_OK;
	if (m.type == WIRE_CARDS)
		return take_cards(n, from, m.roster.rest);
	if (m.type == WIRE_CARD_DIGEST) {
		const bool is_first = !from->cards.has_digest;

		from->cards.has_digest = true;
		return is_first ? send_summary(n, from, WIRE_CARD_INDEX, &m.card_digest) : ERR_OK;
	}
	struct rd index = rd_of(m.card_index);

	if (send_due(from) <= n->step.now)
		return send_cards(n, from, &index);
	/* It gets all cards when the rate limit allows it, even those that came from it. */
	from->cards.sent = 0;
	from->cards.is_owed_all = true;
	return ERR_OK;
}

static void check(struct node *n)
{
	for (uint32_t k = 0; k < spread_count(n->spread); k++) /* I1 */
		assert(send_due(spread_at(n->spread, k)) <= n->now + NODE_CARDS_INTERVAL_USEC);
}

const struct part node_cards_part = {
	PART_STATE(cards),
	.end_step = node_cards_end_step,
	.deadline = node_cards_deadline,
	.tick = node_cards_tick,
	.check = check,
};
