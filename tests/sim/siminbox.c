// SPDX-License-Identifier: MIT
/*
 * siminbox.c - see siminbox.h
 *
 * What folder/inbox is in the daemon: bytes become checked structs, and whoever sent what is none,
 * or what there is no room for, is dropped.  An honest device that sends such bytes fails the run,
 * unless its disk gave it others than it had been given.
 */
#include "siminbox.h"
#include "blocks.h"
#include "keeping.h"
#include "liar.h"
#include "needed.h"
#include "oracle.h"
#include "simnet.h"
#include "simnode.h"
#include "simpatch.h"
#include "simpool.h"
#include "vouching.h"

void siminbox_up(struct simnode *n, uint64_t peer, const struct simnode *other, bool joining)
{
	struct event ev = {.kind = EV_UP, .peer = peer};
	struct hash h;
	uint64_t no = peer / 2;

	ev.up.device = other->config.device.pub;
	ev.up.rtt_usec = n->no % 2 == other->no % 2 ? 0 : 40000; /* there are two sites */
	ev.up.tunnel = ev.up.far = keeping_travels(n) && ev.up.rtt_usec && no % 3;
	ev.up.we_join = joining && (n->joining || n->returning);
	ev.up.joining = joining && !ev.up.we_join;
	hash_blake((struct bytes){(const uint8_t *)&no, sizeof(no)}, &h);
	memcpy(ev.up.hash, h.b, HASH_LEN);
	if (ev.up.we_join)
		memcpy(ev.up.secret, n->secret, sizeof(ev.up.secret));
	(void)simnode_step(n, &ev);
	if (!n->node)
		return;
	ev = (struct event){.kind = EV_FEATURES, .peer = peer};
	ev.features = (FEATURES_SUPPORTED & ~RULES_MASK) | other->config.rules;
	if (n->w->p->patches && other->config.rules)
		ev.features |= FEATURE_PATCHES;
	(void)simnode_step(n, &ev);
}

void siminbox_down(struct simnode *n, uint64_t peer)
{
	struct event ev = {.kind = EV_DOWN, .peer = peer, .has_hung_up = peer / 2 % 2};

	(void)simnode_step(n, &ev);
}

/* As the daemon does: it comes back after a while. */
static void step(struct simnode *n, struct event *ev)
{
	uint64_t peer = ev->peer;
	enum err e = simnode_step(n, ev);

	if ((e == ERR_NOSPC || e == ERR_MALFORMED || e == ERR_FORGED) && n->node)
		simnet_drop(n, peer);
}

static void on_data(struct simnode *n, uint64_t peer, struct blob *message)
{
	struct bytes sealed = {message->at + 1, message->len - 1};
	struct event ev = {.kind = EV_PIECE, .peer = peer};
	struct wr plain = {0};
	struct seal_info info;

	ev.piece.stored = (uint32_t)sealed.len;
	oracle_name(n->w, message, &ev.piece.name);
	if (!node_expects(n->node, peer, &ev.piece.name, &ev.piece.kind)) {
		ev.kind = EV_WRONG_PIECE; /* also what is rotten */
		/* The node takes it for a damaged copy of a requested block of the same size.  That
		 * is rarely wrong, except where all chunks have one size. */
		if (n->w->p->chunk && blocks_find(n->w, &ev.piece.name))
			ev.piece.stored = 1;
		step(n, &ev);
		return;
	}
	if (!ev.piece.kind && seal_peek(sealed, &info)) /* a helper's */
		return;
	if (!ev.piece.kind)
		ev.piece.kind = info.kind;
	if (ev.piece.kind == SEAL_NODE) {
		enum err e = simpool_node(n, sealed, &plain);
		if (e && e != ERR_NOENT)
			world_fail(n->w, "node %u: a manifest node does not open: %s", n->no,
				   err_text(e));
	}
	if (keeping_stores(n, &ev.piece.name, ev.piece.stored)) {
		ev.piece.addr =
			simdisk_pack(&n->disk, ev.piece.kind, &ev.piece.name, blob_ref(message));
	} else {
		ev.kind = EV_STREAMED;
		ev.piece.sealed = sealed;
		if (ev.piece.kind == SEAL_CHUNK && n->role != ROLE_HELPER &&
		    simpool_chunk(n, sealed, &plain))
			world_fail(n->w, "node %u: a streamed chunk does not open", n->no);
	}
	ev.piece.plain = wr_view(&plain);
	step(n, &ev);
	wr_fini(&plain);
}

static void on_patch(struct simnode *n, uint64_t peer, const struct patch *patch, size_t bytes)
{
	struct event ev = {
		.kind = EV_PATCH,
		.peer = peer,
		.patch = {.stage = PATCH_CAME, .name = patch->name, .bytes = (uint32_t)bytes}};

	if (simnode_step(n, &ev) || !n->node)
		return;
	struct blob *block = simpatch_rebuild(n, peer, patch);

	n->w->counts[block ? COUNT_PATCHED : COUNT_UNPATCHED]++;
	ev.patch.stage = PATCH_FAILED;
	if (block)
		on_data(n, peer, block);
	else
		step(n, &ev);
	blob_drop(block);
}

static void on_bundle(struct simnode *n, uint64_t peer, struct bytes raw, bool rotten)
{
	struct event ev = {.kind = EV_BUNDLE, .peer = peer};
	enum err e = simpool_open(n, raw, true, &ev.bundle.take);

	if (!e)
		needed_arrives(n, ev.bundle.take);
	if (!e)
		step(n, &ev);
	else if (rotten || simnet_lies(n, peer))
		simnet_drop(n, peer);
	else
		world_fail(n->w, "node %u: a bundle does not open: %s", n->no, err_text(e));
}

static bool to_event(const struct wire_message *m, struct event *ev)
{
	switch ((int)m->type) {
	case WIRE_JOIN:
		ev->kind = EV_JOIN;
		ev->join = m->join;
		return true;
	case WIRE_REFUSE:
		ev->kind = EV_REFUSE;
		ev->refuse.code = m->refuse.code;
		ev->refuse.text = m->refuse.text;
		return true;
	case WIRE_LIST_ASK:
	case WIRE_LIST:
	case WIRE_COLLECT:
		ev->kind = EV_BLOCK_LIST;
		ev->block_list = m;
		return true;
	case WIRE_KEEP_CHECK:
	case WIRE_KEEP_STATE:
	case WIRE_KEEP_PROMISE:
	case WIRE_STORE_CHECK:
	case WIRE_STORE_STATE:
	case WIRE_HEARD:
	case WIRE_RECEIPT_ASK:
	case WIRE_RECEIPT:
		ev->kind = EV_KEEP_MESSAGE;
		ev->keep_message = m;
		return true;
	case WIRE_DELTA:
	case WIRE_PULL:
	case WIRE_CONTACTS:
	case WIRE_ACK_INDEX:
		ev->kind = EV_GOSSIP;
		ev->gossip = m;
		return true;
	case WIRE_CHECKPOINT:
	case WIRE_HISTORY:
		ev->kind = m->type == WIRE_CHECKPOINT ? EV_CHECKPOINT : EV_HISTORY;
		ev->body = m->data;
		return true;
	case WIRE_PATCH_ASK:
		ev->kind = EV_PATCH;
		ev->patch.stage = PATCH_ASKED;
		ev->patch.ask = m->patch_ask;
		return true;
	case WIRE_VECTOR:
		ev->kind = EV_VECTOR;
		ev->vector.take_applied = m->vector.applied;
		ev->vector.heads = m->vector.heads;
		ev->vector.roster = m->vector.roster;
		return true;
	default:
		return event_of_names(m, ev); /* else a ping, or not for the core */
	}
}

void siminbox_message(struct simnode *n, uint64_t peer, const struct queued *q)
{
	struct bytes message = blob_view(q->message);
	struct event ev = {.peer = peer};
	struct wire_message m;
	enum err e = wire_decode(message, &m);

	if (n->liar)
		liar_hears(n, message);
	if (e && (q->rotten || simnet_lies(n, peer))) {
		simnet_drop(n, peer);
		return;
	}
	if (e) {
		world_fail(n->w, "node %u: a message does not decode: type %u, %s", n->no,
			   message.at[0], err_text(e));
		return;
	}
	if (m.type == WIRE_DATA) {
		on_data(n, peer, q->message);
	} else if (m.type == WIRE_PATCH) {
		on_patch(n, peer, &m.patch, message.len);
	} else if (m.type == WIRE_BUNDLE) {
		on_bundle(n, peer, m.bundle, q->rotten);
	} else if (m.type == WIRE_ROSTER || m.type == WIRE_ACK) {
		ev.kind = m.type == WIRE_ACK ? EV_ACK : EV_ROSTER;
		ev.message.bytes = message;
		step(n, &ev);
	} else if (m.type == WIRE_CLOCK || m.type == WIRE_HEADS) {
		ev.kind = m.type == WIRE_CLOCK ? EV_CLOCK : EV_HEADS;
		ev.message.bytes = message;
		step(n, &ev);
	} else if (m.type >= WIRE_CARDS && m.type <= WIRE_CARD_INDEX) {
		ev.kind = EV_CARDS;
		ev.message.bytes = message;
		step(n, &ev);
	} else if (to_event(&m, &ev)) {
		if (ev.kind == EV_OFFER && !ev.names.is_draft)
			vouching_offered(n, &ev);
		step(n, &ev);
	}
}
