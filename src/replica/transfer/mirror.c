// SPDX-License-Identifier: MIT
/*
 * mirror.c - see mirror.h
 *
 * I1  one page at most is on its way to a helper: the next follows its answer
 */
#include "replica/transfer/mirror.h"
#include "replica/transfer/mapping.h"

static bool helps(const struct mirror *m, const struct device_id *d)
{
	return roster_role(m->roster, d) == ROLE_HELPER;
}

bool mirror_is_helper(const struct mirror *m)
{
	return helps(m, m->self);
}

static enum err tell(struct step *s, const struct peer *to, enum wire_type type, uint64_t number,
		     struct bytes names)
{
	const struct wire_message w = {.type = (uint8_t)type,
				       .names = {.count = (uint32_t)(names.len / HASH_LEN),
						 .at = names.at,
						 .number = number}};

	return step_send(s, to->session, &w);
}

/* Neither its kind nor its length is known before it is here. */
static enum err want(const struct mirror *m, const struct hash *name, uint64_t number)
{
	const struct waiter waiter = {.kind = number == WIRE_OFFER_PAGE ? WAITER_PAGE
									: WAITER_NONE};
	const struct missing piece = {.name = *name, .stored = FETCH_GUESSED_BYTES};

	return fetch_want(m->fetch, &piece, FETCH_AHEAD, waiter);
}

static enum err has(const struct mirror *m, const struct hash *name)
{
	return memcmp(name, &WIRE_STAYS, sizeof(*name)) == 0 ? ERR_OK
							     : mapping_has_row(m->kv, name);
}

static bool writes(const struct mirror *m, const struct peer *p)
{
	return roster_role(m->roster, &p->device) >= ROLE_WRITER;
}

void mirror_used(const struct mirror *m, const struct peer *by, const struct hash *name)
{
	if (m->prune->phase != PRUNE_IDLE && writes(m, by))
		prune_spare(m->prune, name);
}

/* Readers and other helpers send no lists, so they may offer garbage that was dropped here. */
static bool is_garbage(const struct mirror *m, const struct peer *from, const struct event *ev,
		       const struct hash *name)
{
	return ev->names.number <= WIRE_OFFER_PAGE && prune_has_dropped(m->prune, name) &&
	       !writes(m, from);
}

/* The sender relies on the blocks that are not listed, so those are flushed first, on a helper
 * with the rows that say that they are held. */
static enum err answer(const struct mirror *m, struct step *s, const struct peer *to,
		       const struct event *offer, struct bytes lacking)
{
	const bool is_full = offer->names.full && lacking.len;
	const enum err e =
		tell(s, to, is_full ? WIRE_FULL : WIRE_LACK, offer->names.number, lacking);

	if (e)
		return e;
	struct action *sent = &s->acts->at[s->acts->count - 1];

	sent->send.durable = sent->send.promise = true;
	sent->send.indexed = mirror_is_helper(m);
	return ERR_OK;
}

enum err mirror_offered(const struct mirror *m, struct step *s, struct peer *from,
			const struct event *ev)
{
	const bool helper = mirror_is_helper(m);
	struct wr lacking = {0};
	enum err e = ERR_OK;

	for (uint32_t k = 0; k < ev->names.count && !e; k++) {
		struct hash name;

		memcpy(name.b, ev->names.at + (size_t)k * HASH_LEN, HASH_LEN);
		if (ev->names.number == WIRE_OFFER_NEWS && !helper) {
			from->lacked_usec = s->now;
			fetch_offered(m->fetch, s, from->session, &name);
			continue;
		}
		if (ev->names.number >
		    WIRE_OFFER_PAGE) /* its sender is leaving, and relies on it */
			prune_spare(m->prune, &name);
		mirror_used(m, from, &name);
		e = ev->names.leaving ? ERR_NOENT : has(m, &name);
		if (e != ERR_NOENT)
			continue;
		wr_raw(&lacking, name.b, HASH_LEN);
		e = ERR_OK;
		if (is_garbage(m, from, ev, &name))
			continue;
		if (helper && fetch_count(m->fetch) >= MIRROR_WANTS_MAX)
			from->overflowed = true;
		else if (helper && !ev->names.leaving)
			e = want(m, &name, ev->names.number);
	}
	if (!e && lacking.bad)
		e = fail(ERR_NOMEM);
	if (!e && ev->names.number == WIRE_OFFER_PAGE)
		from->page_came = true;
	else if (!e && ev->names.number != WIRE_OFFER_NEWS)
		e = answer(m, s, from, ev, wr_view(&lacking));
	wr_fini(&lacking);
	return e;
}

void mirror_answered(struct peer *from, const struct event *ev)
{
	const bool anew = ev->names.number == WIRE_OFFER_NEWS;

	if (anew)
		from->paged = (struct hash){{0}};
	if (from->paging == (anew ? PAGING_DONE : PAGING_WAITS) &&
	    ev->names.number <= WIRE_OFFER_PAGE)
		from->paging = PAGING_DUE;
}

enum err mirror_stored(const struct mirror *m, struct step *s, const struct peer *from,
		       struct bytes names, bool shared)
{
	const size_t most = (size_t)WIRE_NAMES_MAX * HASH_LEN;
	enum err e = ERR_OK;

	for (size_t at = 0; m->prune->phase != PRUNE_IDLE && at < names.len; at += HASH_LEN) {
		struct hash name;

		memcpy(name.b, names.at + at, HASH_LEN);
		prune_spare(m->prune, &name);
	}
	for (uint32_t k = 0; k < spread_count(m->spread); k++) {
		const struct peer *to = spread_at(m->spread, k);

		const bool waits =
			shared && to->lacked_usec && s->now < to->lacked_usec + MIRROR_SHARE_USEC;

		if (to == from || !to->greeted || to->joining || !(waits || helps(m, &to->device)))
			continue;
		for (size_t at = 0; at < names.len && !e; at += most)
			e = tell(s, to, WIRE_OFFER, WIRE_OFFER_NEWS,
				 (struct bytes){names.at + at, MIN(most, names.len - at)});
	}
	return e;
}

void mirror_ask_again(const struct mirror *m)
{
	for (uint32_t k = 0; k < spread_count(m->spread); k++)
		spread_at(m->spread, k)->overflowed = true;
}

static enum err next_page(const struct mirror *m, struct step *s, struct peer *to)
{
	struct wr names = {0};
	enum err e = mapping_pieces(m->kv, &to->paged, WIRE_NAMES_MAX, &names);

	to->paging = names.len ? PAGING_WAITS : PAGING_DONE; /* I1 */
	if (!e && names.len)
		e = tell(s, to, WIRE_OFFER, WIRE_OFFER_PAGE, wr_view(&names));
	wr_fini(&names);
	return e;
}

/* Every step asks this of every peer, so the answer no is kept until the roster grows. */
static bool peer_helps(const struct mirror *m, struct peer *p)
{
	const uint32_t records = roster_records(m->roster);

	if (p->no_helper_at != records && helps(m, &p->device))
		return true;
	p->no_helper_at = records;
	return false;
}

enum err mirror_pump(const struct mirror *m, struct step *s, bool has_garbage)
{
	enum err e = ERR_OK;

	for (uint32_t k = 0; k < spread_count(m->spread) && !e; k++) {
		struct peer *p = spread_at(m->spread, k);

		if (!p->greeted || p->joining)
			continue;
		if (p->paging == PAGING_DUE && !has_garbage && peer_helps(m, p))
			e = next_page(m, s, p);
		if (fetch_count(m->fetch) >= MIRROR_WANTS)
			continue;
		if (!e && p->overflowed) {
			p->overflowed = false;
			e = tell(s, p, WIRE_LACK, WIRE_OFFER_NEWS, (struct bytes){NULL, 0});
		}
		if (!e && p->page_came) {
			p->page_came = false;
			e = tell(s, p, WIRE_LACK, WIRE_OFFER_PAGE, (struct bytes){NULL, 0});
		}
	}
	return e;
}
