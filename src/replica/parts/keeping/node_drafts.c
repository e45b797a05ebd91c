// SPDX-License-Identifier: MIT
/*
 * node_drafts.c - send a large file to the keepers while it is written
 *
 * After each early ingestion (content/early.h), the writer offers the new chunks to the keepers of
 * the whole folder.  They fetch them like any others, and have most of the file when its version
 * arrives.  If the writer discards a draft, it withdraws its offers, and the keepers collect the
 * chunks.  They also do that if no version follows in time (retention/anticipated.h).
 *
 * transfer/draft_offer.c decides who takes part.  Nothing here is stored or acknowledged, and no
 * promise depends on it.  A lost message costs only time.
 *
 * I1  no chunk is offered while its file may yet turn out to be ignored
 */
#include "replica/parts/keeping/node_drafts.h"
#include "replica/content/early.h"
#include "replica/parts/core/core.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/transfer/draft_offer.h"
#include "replica/transfer/mapping.h"

/* A file that stays open gets a version after half of this time. */
constexpr uint64_t VERSION_WAIT_USEC = 2 * (uint64_t)CONTENT_BUSY_USEC;
/* Offers of tiny chunks must leave the table of requests to readers. */
constexpr uint32_t WANTS_MAX = FETCH_WANTS_MAX / 4;
constexpr uint32_t NAMES_MAX = WIRE_NAMES_MAX / 2; /* in one message; they gather on the stack */

struct node_drafts {
	/* On the writer: */
	bool is_metered;
	bool has_offered; /* since the last withdrawal */
	uint64_t abandoned_seen; /* a value of early_abandoned() */
	/* On a keeper: */
	bool is_withdrawn; /* the last message was a withdrawal */
};

static bool keeps_all(struct node *n, const struct device_id *device)
{
	struct holding_rule rule;

	if (roster_role(n->roster, device) < ROLE_READER) /* A helper gets every stored block. */
		return false;
	return keepers_rule(n->keepers, device, &rule) && !rule.of;
}

/* ---- the writer ---- */

static bool gets_offers(struct node *n, const struct peer *peer, bool may_be_ignored)
{
	const struct source *source = fetch_source(n->fetch, peer->session);

	if (!source || !peer->greeted || peer->joining)
		return false;
	const struct draft_offer_sender facts = {.may_be_ignored = may_be_ignored,
						 .peer_keeps_all = keeps_all(n, &peer->device),
						 .is_metered = n->drafts->is_metered,
						 .peer_is_near =
							 source->is_near && !source->is_tunnel};

	return draft_offer_judge_sending(&facts) == DRAFT_OFFER_ALLOWED;
}

/* Return how many of the reported blocks come before the draft's last chunk.  That one ends only
 * for lack of bytes, so the next ingestion replaces it. */
static uint32_t count_lasting(const struct event *ev)
{
	uint32_t count = ev->sealed.pieces_count;

	if (ev->sealed.goes_on)
		return count;
	while (count > 0 && ev->sealed.pieces[count - 1].entry.kind != ENTRY_CHUNK)
		count--;
	return count > 0 ? count - 1 : 0;
}

/* Offer the chunks among some blocks in one message. */
static enum err offer(struct node *n, const struct peer *to, const struct sealed_piece *blocks,
		      uint32_t count)
{
	struct hash names[NAMES_MAX];
	struct wire_message message = {.type = WIRE_DRAFT, .names.at = names[0].b};
	uint64_t bytes = 0;

	assert(count <= ARRAY_LEN(names));
	for (uint32_t k = 0; k < count; k++) {
		if (blocks[k].entry.kind != ENTRY_CHUNK)
			continue;
		names[message.names.count++] = blocks[k].entry.name;
		bytes += blocks[k].entry.stored;
	}
	if (message.names.count == 0)
		return ERR_OK;
	message.names.number = bytes / message.names.count;
	n->drafts->has_offered = true;
	return step_send(&n->step, to->session, &message);
}

enum err node_drafts_sealed(struct node *n, const struct event *ev)
{
	const bool may_be_ignored = !early_may_leave(n->content, ev->sealed.work); /* I1 */
	const uint32_t count = count_lasting(ev);

	for (uint32_t k = 0; k < spread_count(n->spread); k++) {
		const struct peer *to = spread_at(n->spread, k);

		if (!gets_offers(n, to, may_be_ignored))
			continue;
		for (uint32_t at = 0; at < count; at += NAMES_MAX) {
			const enum err e =
				offer(n, to, ev->sealed.pieces + at, MIN(count - at, NAMES_MAX));

			if (e)
				return e;
		}
	}
	return ERR_OK;
}

static enum err withdraw_if_abandoned(struct node *n, const struct event *)
{
	struct node_drafts *d = n->drafts;
	const uint64_t seen = d->abandoned_seen;

	d->abandoned_seen = early_abandoned(n->content);
	if (d->abandoned_seen == seen || !d->has_offered)
		return ERR_OK;
	d->has_offered = false;
	for (uint32_t k = 0; k < spread_count(n->spread); k++) {
		const struct peer *to = spread_at(n->spread, k);

		if (!to->greeted || to->joining || !keeps_all(n, &to->device))
			continue;
		const enum err e = step_send(&n->step, to->session,
					     &(struct wire_message){.type = WIRE_DRAFT});

		if (e)
			return e;
	}
	return ERR_OK;
}

static void note_policy(struct node *n, const struct event *ev)
{
	if (ev->kind == EV_POLICY)
		n->drafts->is_metered = ev->policy.metered.is_metered;
}

/* ---- a keeper ---- */

static enum err want(struct node *n, const struct missing *block)
{
	const enum err e = mapping_has(n->kv, &block->name);

	if (e != ERR_NOENT)
		return e;
	return fetch_want_for(n->fetch, block, FETCH_CLASSES - 1,
			      (struct waiter){.kind = WAITER_DRAFT},
			      (struct metered_request){.purpose = METERED_PREFETCH});
}

/* This also ends the offers of other writers, whose chunks then come with their versions. */
static void take_withdrawal(struct node *n)
{
	n->drafts->is_withdrawn = true;
	fetch_cancel_drafts(n->fetch);
	node_collect_end_anticipation(n);
}

enum err node_drafts_offered(struct node *n, const struct peer *from, const struct event *ev)
{
	const struct draft_offer_receiver facts = {
		.sender_may_write = roster_role(n->roster, &from->device) >= ROLE_WRITER,
		.keeps_all = keeps_all(n, &n->config.device.pub),
		.has_bucket = ev->names.full,
		.is_leaving = ev->names.leaving,
		.queued_bytes = fetch_bytes(n->fetch, FETCH_TO_ANTICIPATE)};

	assert(ev->names.is_draft && ev->names.number <= ENTRY_STORED_MAX);
	if (ev->names.count == 0) {
		if (facts.sender_may_write)
			take_withdrawal(n);
		return ERR_OK;
	}
	if (draft_offer_judge_taking(&facts) != DRAFT_OFFER_ALLOWED)
		return ERR_OK;
	n->drafts->is_withdrawn = false;
	for (uint32_t k = 0; k < ev->names.count && fetch_count(n->fetch) < WANTS_MAX; k++) {
		/* The block's header tells its kind, so the sender cannot misname it. */
		struct missing block = {.stored = (uint32_t)ev->names.number};

		memcpy(block.name.b, ev->names.at + (size_t)k * HASH_LEN, HASH_LEN);
		const enum err e = want(n, &block);

		if (e)
			return e;
	}
	return ERR_OK;
}

enum err node_drafts_stored(struct node *n, const struct hash *block)
{
	if (fetch_use_of(n->fetch, block) != FETCH_TO_ANTICIPATE) /* A version needs it already. */
		return ERR_OK;
	/* After a withdrawal, the blocks that were on their way still arrive. */
	return node_collect_anticipate(n, block, n->drafts->is_withdrawn ? 0 : VERSION_WAIT_USEC);
}

const struct part node_drafts_part = {
	PART_STATE(drafts),
	.begin_step = note_policy,
	.end_step = withdraw_if_abandoned,
};
