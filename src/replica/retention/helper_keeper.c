// SPDX-License-Identifier: MIT
/*
 * helper_keeper.c - a helper that is a keeper: its answers to the writers' checks, and its promise
 *
 * The helper fetches the blocks of a check that it lacks, and answers when those downloads have
 * ended.  It publishes the promise that a writer then signs (helper_check.c) in its own
 * acknowledgement.  It can therefore withdraw the promise without a writer, and a helper that has
 * lost its store replaces it with its first acknowledgement.
 *
 * Answers are valid within one *generation*, a random number.  A new generation begins at each
 * start, after the loss of a block, and when the terms change.
 *
 * I1  A block is on disk, and is spared by a running collection, before an answer confirms it.
 * I2  A promise is accepted only from a writer, and only for the current generation and terms.
 * I3  A promise is not replaced by one whose writer knew less.  That writer signs again later.
 */
#include "replica/retention/helper_keeper.h"
#include "base/room.h"
#include "replica/transfer/mapping.h"

struct check { /* that awaits its answer; a session has at most one */
	uint64_t session, number;
	struct hash names[WIRE_NAMES_MAX];
	uint32_t count, settled; /* the first `settled` blocks are no longer being fetched */
};
struct helper_keeper {
	struct helper_keeper_config c;
	uint64_t generation; /* 0: a new one is due */
	uint64_t terms, promise; /* keepers_helper_terms(), ack_promise_tag() */
	bool is_full;
	uint64_t serial; /* it rises when any of these changes */
	struct check *checks;
	uint32_t count, capacity;
};

struct helper_keeper *helper_keeper_new(const struct helper_keeper_config *c)
{
	struct helper_keeper *h = calloc(1, sizeof(*h));

	if (h)
		h->c = *c;
	return h;
}

void helper_keeper_free(struct helper_keeper *h)
{
	if (h)
		free(h->checks);
	free(h);
}

void helper_keeper_lost_block(struct helper_keeper *h)
{
	h->generation = 0;
}

/* ---- messages from writers ---- */

/* Return the place for a session's check, or NULL without memory. */
static struct check *check_of(struct helper_keeper *h, uint64_t session)
{
	for (uint32_t k = 0; k < h->count; k++)
		if (h->checks[k].session == session)
			return &h->checks[k];
	struct check *checks = room_for_one(h->checks, h->count, &h->capacity, sizeof(*checks));

	if (!checks)
		return NULL;
	h->checks = checks;
	return &checks[h->count++];
}

static enum err take_check(struct helper_keeper *h, uint64_t session, const struct wire_keep *m)
{
	const struct mirror *mirror = h->c.mirror;
	struct check *check = check_of(h, session);

	if (!check)
		return fail(ERR_NOMEM);
	check->session = session;
	check->number = m->number;
	check->count = (uint32_t)(m->names.len / HASH_LEN);
	check->settled = 0;
	memcpy(check->names, m->names.at, m->names.len);
	/* The writer knows which blocks belong to small files, so its order goes first. */
	for (uint32_t k = check->count; k-- > 0;) {
		const struct missing block = {.name = check->names[k],
					      .stored = FETCH_GUESSED_BYTES};
		enum err e = mapping_has(mirror->kv, &block.name);

		if (e == ERR_NOENT)
			e = fetch_want(mirror->fetch, &block, FETCH_AHEAD,
				       (struct waiter){.kind = WAITER_NONE});
		if (e && e != ERR_FULL)
			return e;
		fetch_advance(mirror->fetch, &block.name);
	}
	return ERR_OK;
}

/* The members verify the signature, because it depends on the bundles that they have applied. */
static enum err take_promise(struct helper_keeper *h, const struct step *s,
			     const struct wire_keep *m)
{
	struct rd encoded = rd_of(m->through);
	struct vector *through;
	const enum err e = vector_decode(&encoded, &through);

	if (e)
		return e;
	struct ack_promise promise = {.through = through};

	ack_promise_set_signature(&promise, m->signature.at);
	if (vector_get(through, ACK_TERMS) == h->terms && /* I2 */
	    !keepers_is_outdated(h->c.keepers, &promise,
				 stable_newest_promise(h->c.stable))) /* I3 */
		stable_promise(h->c.stable, s, &promise);
	vector_unref(through);
	return ERR_OK;
}

enum err helper_keeper_on_message(struct helper_keeper *h, struct step *s, struct peer *from,
				  const struct wire_message *m)
{
	/* Any member may send a check, because a new writer's role may not be known here yet. */
	if (!h->terms || (m->type == WIRE_KEEP_PROMISE &&
			  roster_role(h->c.mirror->roster, &from->device) < ROLE_WRITER)) /* I2 */
		return ERR_OK;
	if (m->keep.generation != h->generation) {
		from->keep.told = 0;
		return ERR_OK;
	}
	return m->type == WIRE_KEEP_CHECK ? take_check(h, from->session, &m->keep)
					  : take_promise(h, s, &m->keep);
}

/* ---- states and answers ---- */

static enum err send_state(const struct helper_keeper *h, struct step *s, struct peer *to,
			   uint64_t number, const uint8_t missing[WIRE_NAMES_MAX / 8])
{
	const struct wire_message m = {.type = WIRE_KEEP_STATE,
				       .keep = {.generation = h->generation,
						.number = number,
						.promise = h->promise,
						.full = h->is_full,
						.missing = {missing, WIRE_NAMES_MAX / 8}}};
	const enum err e = step_send(s, to->session, &m);

	if (e)
		return e;
	struct action *sent = &s->acts->at[s->acts->count - 1];

	sent->send.durable = true;
	sent->send.promise = number != 0; /* I1 */
	to->keep.told = h->serial;
	return ERR_OK;
}

static enum err answer(const struct helper_keeper *h, struct step *s, struct peer *to,
		       const struct check *check)
{
	uint8_t missing[WIRE_NAMES_MAX / 8] = {0};

	for (uint32_t k = 0; k < check->count; k++) {
		const enum err e = mapping_has(h->c.mirror->kv, &check->names[k]);

		if (e && e != ERR_NOENT)
			return e;
		if (e)
			missing[k / 8] |= (uint8_t)(1u << k % 8);
		prune_spare(h->c.mirror->prune, &check->names[k]); /* I1 */
	}
	return send_state(h, s, to, check->number, missing);
}

static enum err answer_checks(struct helper_keeper *h, struct step *s)
{
	enum err e = ERR_OK;

	for (uint32_t k = h->count; k-- > 0 && !e;) {
		struct check *check = &h->checks[k];
		struct peer *to = spread_find(h->c.mirror->spread, check->session);

		while (check->settled < check->count &&
		       !fetch_is_wanted(h->c.mirror->fetch, &check->names[check->settled]))
			check->settled++;
		if (to && check->settled < check->count)
			continue;
		if (to && !to->joining)
			e = answer(h, s, to, check);
		*check = h->checks[--h->count];
	}
	return e;
}

static void update_state(struct helper_keeper *h, struct step *s, bool is_full)
{
	const struct ack_promise *own = stable_own_promise(h->c.stable);

	if (own->through && vector_get(own->through, ACK_TERMS) != h->terms)
		stable_promise(h->c.stable, s, NULL);
	h->serial += !h->generation || h->promise != ack_promise_tag(own) || h->is_full != is_full;
	h->promise = ack_promise_tag(own);
	h->is_full = is_full;
	if (h->generation)
		return;
	h->generation = rng_u64(s->rng) | 1;
	h->count = 0;
}

enum err helper_keeper_pump(struct helper_keeper *h, struct step *s, bool is_full)
{
	static const uint8_t none[WIRE_NAMES_MAX / 8];
	struct spread *spread = h->c.mirror->spread;
	const uint64_t terms = keepers_helper_terms(h->c.keepers, h->c.mirror->self);

	if (terms != h->terms)
		h->generation = 0;
	h->terms = terms;
	if (!terms)
		return ERR_OK;
	update_state(h, s, is_full);
	enum err e = answer_checks(h, s);

	for (uint32_t k = 0; k < spread_count(spread) && !e; k++) {
		struct peer *to = spread_at(spread, k);

		if (to->keep.told != h->serial && to->greeted && !to->joining)
			e = send_state(h, s, to, 0, none);
	}
	return e;
}
