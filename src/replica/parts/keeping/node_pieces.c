// SPDX-License-Identifier: MIT
/* node_pieces.c - pieces that are asked for, offered, and come. */
#include "replica/parts/keeping/node_pieces.h"
#include "replica/content/follow.h"
#include "replica/content/reads.h"
#include "replica/parts/core/core.h"
#include "replica/parts/gc/node_manifest.h"
#include "replica/parts/keeping/node_cache.h"
#include "replica/parts/keeping/node_dial.h"
#include "replica/parts/keeping/node_drafts.h"
#include "replica/parts/keeping/node_keep.h"
#include "replica/retention/working_set.h"
#include "replica/transfer/bases.h"
#include "replica/transfer/relay.h"

struct node_pieces {
	uint64_t count, bytes; /* of the blocks that have arrived since the start */
	struct bytes relayed; /* the block of the running EV_STREAMED */
	struct bases bases;
};

void node_pieces_up(struct node *n, const struct peer *p)
{
	const bool blind = roster_role(n->roster, &p->device) == ROLE_HELPER;
	struct source s = source_of(p->session, p->class, blind, n->now);

	source_locate(&s, p->has_local_address, p->rtt_usec);
	s.is_tunnel = p->is_tunnel;
	s.has_lower_id = memcmp(&p->device, &n->config.device.pub, sizeof(p->device)) < 0;
	fetch_up(n->fetch, &s);
	relay_up(n->relay);
	node_keep_met(n);
}

/* ---- asked for ---- */

struct request {
	struct node *n;
	struct peer *from;
	bool urgent;
};

static enum err supply_block(void *arg, const struct missing *m)
{
	const struct request *r = arg;

	return supply_add(r->n->supply, &r->n->step, r->from, &m->name, r->urgent);
}

static enum err on_want(struct node *n, struct peer *from, const struct event *ev,
			const struct hash *name)
{
	const bool forwards = ev->kind == EV_FORWARD || mirror_is_helper(&n->mirror);
	const bool urgent = ev->kind == EV_NEED || (ev->kind == EV_FORWARD && ev->names.number);
	enum err e = forwards ? mapping_has(n->kv, name) : ERR_OK;

	mirror_used(&n->mirror, from, name);
	if (e == ERR_NOENT && relay_request(n->relay, from, name, urgent))
		return ERR_OK;
	if (e && e != ERR_NOENT)
		return e;
	e = supply_add(n->supply, &n->step, from, name, urgent);
	if (e || !ev->names.below.len)
		return e;
	e = mapping_has(n->kv, name);
	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	struct request request = {n, from, urgent};

	return node_manifest_below(n, name, ev->names.below, supply_block, &request);
}

static enum err on_offer(struct node *n, struct peer *from, struct event ev)
{
	if (ev.names.number > WIRE_OFFER_PAGE && mirror_is_helper(&n->mirror)) {
		const enum err e = node_cache_hold(n, &from->device, &ev);

		if (e)
			return e;
		ev.names.full = node_cache_streaming(n) != CACHE_STORES;
	}
	const uint32_t wanted = fetch_count(n->fetch);
	const enum err e = mirror_offered(&n->mirror, &n->step, from, &ev);

	/* Readers may see the new file before its first block has reached this helper. */
	if (fetch_count(n->fetch) > wanted) {
		struct hash first;

		memcpy(first.b, ev.names.at, HASH_LEN);
		fetch_announce_backlog(n->fetch, &n->step, from->session, &first);
	}
	return e;
}

static enum err on_block_state(struct node *n, const struct event *ev, const struct hash *name)
{
	const enum wire_block_state state = (enum wire_block_state)ev->names.number;
	const enum err e = wire_block_is_question(state) ? mapping_has(n->kv, name) : ERR_NOENT;

	if (e && e != ERR_NOENT)
		return e;
	fetch_on_state(n->fetch, &n->step, ev->peer, state, name, e == ERR_OK);
	return ERR_OK;
}

enum err node_pieces_named(struct node *n, struct peer *from, const struct event *ev)
{
	enum err e = ERR_OK;

	if (ev->kind == EV_OFFER && ev->names.is_draft)
		return node_drafts_offered(n, from, ev);
	if (ev->kind == EV_OFFER)
		return on_offer(n, from, *ev);
	if (ev->kind == EV_LACK) {
		mirror_answered(from, ev);
		return ERR_OK;
	}
	for (uint32_t k = 0; k < ev->names.count && !e; k++) {
		struct hash name;
		memcpy(name.b, ev->names.at + (size_t)k * HASH_LEN, HASH_LEN);
		if (ev->kind == EV_NO)
			fetch_no(n->fetch, &n->step, from->session, &name);
		else if (ev->kind == EV_CANCEL) /* A stored block is on its way already. */
			relay_cancel(n->relay, from, &name);
		else if (ev->kind == EV_BLOCK_STATE)
			e = on_block_state(n, ev, &name);
		else
			e = on_want(n, from, ev, &name);
	}
	return e;
}

/* ---- patches ---- */

/* The line limits the work for whole blocks, but not that for patches.  So one session may have
 * only this many bytes of plaintext decrypted and compared, at once and then each second. */
constexpr uint32_t PATCH_WORK_BURST = 1u << 30;
constexpr uint64_t PATCH_WORK_RATE = 128u << 20;

static bool makes_patches(void *node, uint64_t peer)
{
	struct node *n = node;
	const struct peer *p = spread_find(n->spread, peer);

	if (!p || !(p->features & FEATURE_PATCHES))
		return false;
	return roster_role(n->roster, &p->device) >= ROLE_READER; /* A helper has no key. */
}

static void find_bases(void *node, const struct missing *block, struct fetch_origin origin,
		       struct patch_bases *ret)
{
	struct node *n = node;

	bases_find(&n->pieces->bases, n->view, n->kv, block, origin, ret);
}

static enum err on_patch_ask(struct node *n, struct peer *from, struct bytes requests)
{
	struct patch_request request;

	while (patch_wire_next_request(&requests, &request)) {
		const enum err e = supply_add_patch(n->supply, &n->step, from, &request);

		if (e)
			return e;
	}
	return ERR_OK;
}

enum err node_pieces_on_patch(struct node *n, struct event *ev)
{
	struct peer *p = spread_find(n->spread, ev->peer);
	const bool is_member = p && !p->joining && !p->we_join;

	switch (ev->patch.stage) {
	case PATCH_ASKED:
		return is_member ? on_patch_ask(n, p, ev->patch.ask.requests) : fail(ERR_MALFORMED);
	case PATCH_SENT:
		assert(ev->patch.bytes <= ev->patch.stored);
		if (p)
			ratelimit_refund(supply_pace(n->supply, p->class),
					 ev->patch.stored - ev->patch.bytes);
		return ERR_OK;
	case PATCH_CAME:
		if (!fetch_patch_came(n->fetch, ev->peer, &ev->patch.name, ev->patch.bytes))
			return ERR_NOENT;
		return ERR_OK;
	case PATCH_FAILED:
		fetch_patch_failed(n->fetch, &n->step, ev->peer, &ev->patch.name);
		return ERR_OK;
	}
	return fail(ERR_INVAL);
}

bool node_pieces_shares_key(struct node *n, uint64_t peer, uint32_t epoch)
{
	const struct peer *p = spread_find(n->spread, peer);

	return p && roster_holds_key(n->roster, &p->device, epoch);
}

bool node_pieces_charge_patch(struct node *n, uint64_t peer, uint32_t plain_bytes)
{
	struct peer *p = spread_find(n->spread, peer);

	if (!p)
		return false;
	uint64_t full_usec = p->patch_work_usec;

	if (ratelimit_charge(&full_usec, plain_bytes, PATCH_WORK_BURST, PATCH_WORK_RATE, n->now))
		return false;
	p->patch_work_usec = full_usec;
	return true;
}

/* ---- come ---- */

struct pushing {
	struct node *n;
	uint64_t peer;
};

static enum err expect(void *arg, const struct missing *m)
{
	const struct pushing *p = arg;
	struct bytes streamed;
	enum err e = streambuf_get(fetch_stream(p->n->fetch), &m->name, &streamed)
			     ? ERR_OK
			     : mapping_has(p->n->kv, &m->name);

	return e == ERR_NOENT ? fetch_pushed(p->n->fetch, &p->n->step, p->peer, m) : e;
}

/* What the sender of a node has sent behind it. */
static enum err expect_below(struct node *n, const struct event *ev)
{
	const struct span below = fetch_below(n->fetch, ev->peer, &ev->piece.name);
	struct pushing p = {n, ev->peer};
	struct kv *kv = streambuf_index(fetch_stream(n->fetch));
	enum err e = below.len ? mapping_below(kv, &ev->piece.name, below, expect, &p) : ERR_OK;

	return e == ERR_FULL || e == ERR_DAMAGED ? ERR_OK : e;
}

enum err node_pieces_came(struct node *n, struct event *ev)
{
	struct peer *p = spread_find(n->spread, ev->peer);
	const bool shut = !ev->piece.plain.len && mirror_is_helper(&n->mirror);
	const bool is_node = ev->piece.kind == SEAL_NODE && !shut;
	enum err e = is_node ? node_manifest_take(n, &ev->piece.name, ev->piece.plain) : ERR_OK;

	if (!e)
		e = mapping_put_piece(n->kv, &ev->piece.name, ev->piece.kind, ev->piece.addr,
				      ev->piece.stored);
	if (!e)
		e = node_keep_stored(n, &ev->piece.name, ev->piece.addr);
	if (!e)
		e = node_drafts_stored(n, &ev->piece.name);
	if (!e && is_node)
		e = expect_below(n, ev);
	if (e)
		return e;
	if (p)
		p->fetched += ev->piece.stored;
	working_set_stored(n->working_set, ev->piece.stored);
	n->pieces->count++;
	n->pieces->bytes += ev->piece.stored;
	const enum fetch_class c = fetch_arrived(n->fetch, &n->step, ev->peer, &ev->piece.name);
	if (mirror_is_helper(&n->mirror))
		fetch_announce_backlog(n->fetch, &n->step, ev->peer, &ev->piece.name);
	return mirror_stored(&n->mirror, &n->step, p, BYTES_OF(ev->piece.name.b),
			     c >= FETCH_PIN && c < FETCH_CLASSES);
}

enum err node_pieces_streamed(struct node *n, struct event *ev)
{
	const struct hash *name = &ev->piece.name;
	struct peer *from = spread_find(n->spread, ev->peer);
	const bool is_helper = mirror_is_helper(&n->mirror);
	const enum fetch_use use = fetch_use_of(n->fetch, name);

	if (ev->piece.refused)
		node_cache_refused(n);
	/* The block's key has not arrived. */
	if (!is_helper && !ev->piece.plain.len && use != FETCH_TO_FORWARD) {
		fetch_no(n->fetch, &n->step, ev->peer, name);
		return ERR_OK;
	}
	if (!is_helper && fetch_may_stream(n->fetch, name)) {
		enum err e = streambuf_put(fetch_stream(n->fetch), name,
					   ev->piece.kind == SEAL_NODE, ev->piece.plain, n->now);

		if (!e && ev->piece.kind == SEAL_NODE)
			e = expect_below(n, ev);
		if (e)
			return e;
	}
	if (from)
		from->fetched += ev->piece.stored;
	n->pieces->count++;
	n->pieces->bytes += ev->piece.stored;
	n->pieces->relayed = ev->piece.sealed;
	fetch_streamed(n->fetch, &n->step, ev->peer, name);
	n->pieces->relayed = (struct bytes){NULL, 0};
	if (!is_helper || use != FETCH_TO_CACHE)
		return ERR_OK;
	/* Nobody offers the block again, so the request waits for an eviction. */
	const struct missing block = {.name = *name, .stored = ev->piece.stored};
	const enum err e = fetch_want(n->fetch, &block, FETCH_AHEAD, (struct waiter){0});

	return e == ERR_FULL ? ERR_OK : e;
}

struct outlook node_pieces_outlook(const struct node *n, uint64_t peer)
{
	return fetch_outlook(n->fetch, peer);
}

void node_pieces_note_progress(struct node *n, uint64_t peer, uint64_t bytes, uint64_t now)
{
	reads_note_progress(n->reads, peer, bytes, now);
}

/* One that is here has only come twice. */
enum err node_pieces_wrong(struct node *n, struct event *ev)
{
	struct peer *p = spread_find(n->spread, ev->peer);
	struct bytes streamed;
	enum err e = streambuf_get(fetch_stream(n->fetch), &ev->piece.name, &streamed)
			     ? ERR_OK
			     : mapping_has(n->kv, &ev->piece.name);

	if (!p)
		return ERR_OK;
	p->unasked += ev->piece.stored;
	if (e != ERR_NOENT)
		return e;
	const struct roster_member *m = roster_find(n->roster, &p->device);
	if (fetch_wrong(n->fetch, &n->step, ev->peer, ev->piece.stored) && !p->wrong++ && m)
		step_report(&n->step, true,
			    "%s sent damaged data, which is being fetched from other computers. On "
			    "that computer, run: peerfs scrub",
			    m->name);
	return ERR_OK;
}

enum err node_pieces_sealed(struct node *n, const struct event *ev)
{
	struct wr names = {0};

	for (uint32_t k = 0; k < ev->sealed.pieces_count && spread_count(n->spread); k++)
		wr_raw(&names, ev->sealed.pieces[k].entry.name.b, HASH_LEN);
	enum err e = names.bad ? fail(ERR_NOMEM)
			       : mirror_stored(&n->mirror, &n->step, NULL, wr_view(&names), false);
	wr_fini(&names);
	return e;
}

void node_pieces_settled(void *arg, struct step *s, struct waiter w, const struct hash *name,
			 enum err err)
{
	struct node *n = arg;

	if (err == ERR_UNREACHABLE && node_dial_on_unreachable(n, w))
		return;
	if (w.kind == WAITER_READ)
		reads_settled(n->reads, s, w.id, err);
	else if (w.kind == WAITER_PEER)
		relay_settled(n->relay, s, w.id, name, n->pieces->relayed);
	else if (w.kind == WAITER_FOLLOW)
		follow_settled(n->content, s, w.id, err);
	else if (w.kind == WAITER_DUTY)
		node_keep_settled(n, s, w.id, err);
	else if (w.kind == WAITER_WORK)
		content_settled(n->content, s, w.id, err);
}

void node_pieces_count(const struct node *n, struct node_counts *ret)
{
	ret->pieces = n->pieces->count;
	ret->piece_bytes = n->pieces->bytes;
}

/* ---- hooks ---- */

static bool init(struct node *n)
{
	fetch_set_patching(n->fetch, &(struct fetch_patching){n, makes_patches, find_bases});
	return true;
}

static enum err end_step(struct node *n, const struct event *ev)
{
	const enum err e = relay_pump(n->relay, &n->step);

	(void)ev;
	return e ? e : fetch_pump(n->fetch, &n->step);
}

static uint64_t deadline(const struct node *n)
{
	const uint64_t reads = reads_deadline(n->reads), fetch = fetch_deadline(n->fetch);
	const uint64_t relay = relay_deadline(n->relay), supply = supply_deadline(n->supply);

	return MIN(MIN(reads, fetch), MIN(relay, supply));
}

static enum err tick(struct node *n)
{
	reads_tick(n->reads, &n->step);
	return ERR_OK;
}

static enum err send_blocks(struct node *n, const struct event *ev)
{
	(void)ev;
	return supply_pump(n->supply, &n->step);
}

const struct part node_pieces_part = {
	PART_STATE(pieces),   .init = init, .end_step = end_step,
	.deadline = deadline, .tick = tick, .full_tick = tick,
};

const struct part node_pieces_supply_part = {
	.end_step = send_blocks,
};
