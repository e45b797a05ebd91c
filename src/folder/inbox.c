// SPDX-License-Identifier: MIT
/*
 * inbox.c - verify, open and hand on what peers send
 *
 * Bundles are opened by the thread they arrive on: they come in order and stay so, and a small one
 * costs less than waking another thread.  Pieces have no order; the larger ones are hashed and
 * stored by the pool, in batches.
 *
 * I1  a piece is stored only if it was asked of that session, under the name that is its hash
 * I2  a node (of a manifest) is opened and decoded before the core hears of it
 * I3  what is inside a signed bundle is its author's doing: who passed it on is not blamed.
 *     Nor for a piece that is what its name says
 * I4  a message is decoded only if door_judge() allows it
 */
#include "folder/inbox.h"
#include "base/cleanup.h"
#include "folder/arrivals.h"
#include "folder/hostearly.h"
#include "folder/hostpatch.h"
#include "folder/hostseed.h"
#include "net/door.h"
#include "os/nets.h"
#include "replica/parts/keeping/node_cache.h"
#include "replica/parts/keeping/node_pieces.h"
#include "replica/parts/keeping/node_receipts.h"
#include "replica/parts/peers/node_net.h"
#include "replica/transfer/mapping.h"
#include "store/pool.h"
#include <stdlib.h>

#define VECTOR_ENTRIES 16 /* that cost as much as a request */
#define PIECE_INLINE_MAX (8u << 10) /* smaller pieces are stored by the loop's thread */

/* A peer lied, or there is no room for what it sent: it comes back after a while. */
static void drop(struct host *h, uint64_t session, enum err e)
{
	/* Otherwise the peer would send the block again and again to a store that is gone. */
	if (e == ERR_NOENT)
		(void)!hosthealth_check_present(h);
	report(REPORT_WARN, "the connection to a peer was dropped: %s", err_text(e));
	link_close(host_link(h), session, e == ERR_FORGED ? ERR_MALFORMED : e);
}

static bool is_closing(struct host *h, uint64_t session)
{
	return link_promise(host_link(h), session, 0) == ERR_CLOSED;
}

/* Returns false if the disk is full. */
static bool step(struct host *h, struct event *ev)
{
	enum err e = host_step(h, ev);

	/* The replica rejects the messages that were in flight when it ended a session. */
	if (e == ERR_MALFORMED && is_closing(h, ev->peer))
		return true;
	if (e == ERR_MALFORMED || e == ERR_FORGED || (e == ERR_FULL && ev->kind == EV_UP))
		drop(h, ev->peer, e);
	return e != ERR_NOSPC;
}

void inbox_up(struct host *h, const struct link_up *up, bool is_too_old)
{
	struct event ev = {.kind = EV_UP, .peer = up->session};

	ev.up.device = up->who;
	ev.up.tunnel = up->path == LINK_TUNNEL;
	ev.up.far = ev.up.tunnel || (up->addr && !nets_is_private(up->addr));
	ev.up.same_subnet = up->same_subnet;
	ev.up.rtt_usec = up->rtt_usec;
	ev.up.accepted = !up->dialled && !up->joining;
	ev.up.indirect = up->path == LINK_PUNCHED || up->path == LINK_RELAYED;
	ev.up.relay = up->relay;
	ev.up.we_join = up->joining && host_joining(h, ev.up.secret);
	ev.up.issuer = up->is_stand_in ? &up->issuer : NULL;
	ev.up.joining = up->joining && !ev.up.we_join;
	ev.up.is_too_old = is_too_old;
	memcpy(ev.up.hash, up->hash, sizeof(ev.up.hash));
	if (up->is_stand_in && !ev.up.we_join) { /* the join has ended meanwhile */
		link_close(host_link(h), up->session, ERR_CANCELED);
		return;
	}
	step(h, &ev);
}

void inbox_features(struct host *h, uint64_t session, uint64_t features)
{
	step(h, &(struct event){.kind = EV_FEATURES, .peer = session, .features = features});
}

void inbox_down(struct host *h, uint64_t session, enum err why)
{
	struct event ev = {.kind = EV_DOWN, .peer = session, .has_hung_up = why == ERR_CLOSED};

	step(h, &ev);
}

/* ---- bundles ---- */

static enum err bundle_open(struct host *h, struct bytes raw, struct bundle *b)
{
	struct seal_keys keys;
	size_t len;

	b->raw = malloc(raw.len ? raw.len : 1);
	if (!b->raw)
		return fail(ERR_NOMEM);
	memcpy(b->raw, raw.at, raw.len);
	b->raw_len = raw.len;
	struct bytes whole = {b->raw, raw.len};
	enum err e = bundle_decode(whole, &b->head);

	if (e)
		return e;
	if (memcmp(&b->head.folder, host_folder(h), sizeof(b->head.folder)) != 0)
		return fail(ERR_MALFORMED);
	if (!bundle_verify(whole, &b->head))
		return fail(ERR_FORGED);
	bundle_hash(whole, &b->hash);
	if (host_keys(h, b->head.epoch, &keys))
		return ERR_OK; /* the core knows what to do with one that stays shut */
	e = pool_open(b->head.body, &keys, host_folder(h), SEAL_BUNDLE, BUNDLE_BODY_MAX, &b->plain,
		      &len);
	if (!e)
		e = bundle_records(b, len);
	return e == ERR_NOMEM || !e ? e : fail(ERR_REFUSED); /* I3 */
}

static bool is_other_branch(struct host *h, struct where in, struct bundle_tag tag)
{
	host_lock(h);
	const struct bundle_tag held = node_tag(host_node(h), in);

	host_unlock(h);
	return !bundle_tag_none(&held) && memcmp(&held, &tag, sizeof(tag)) != 0;
}

static void on_bundle(struct host *h, uint64_t session, struct bytes raw, struct inbox_told *t)
{
	struct event ev = {.kind = EV_BUNDLE, .peer = session};
	struct bundle *b = calloc(1, sizeof(*b));
	struct seal_info info;
	enum err e = b ? bundle_open(h, raw, b) : fail(ERR_NOMEM);

	if (!e)
		e = seal_peek(b->head.body, &info);
	if (e == ERR_REFUSED) {
		t->unreadable = true;
		t->author = b->head.device;
		if (!seal_peek(b->head.body, &info)) /* it may have been inflated for nothing */
			t->bill.bytes += info.plain_len;
	} else if (e) {
		drop(h, session, e);
	}
	if (e) {
		bundle_free(b);
		return;
	}
	t->bill.records = b->count;
	t->bill.bytes += info.plain_len; /* few bytes may inflate to many */
	const struct where in = {b->head.inc, b->head.seq};
	const struct bundle_tag tag = bundle_tag_of(&b->hash);

	ev.bundle.take = b;
	t->no_space = !step(h, &ev);
	t->is_other_branch = t->no_space && is_other_branch(h, in, tag);
}

enum err inbox_bundle(struct host *h, uint64_t peer, struct bytes raw)
{
	struct event ev = {.kind = EV_BUNDLE, .peer = peer};
	struct bundle *b = calloc(1, sizeof(*b));
	const enum err e = b ? bundle_open(h, raw, b) : fail(ERR_NOMEM);

	if (e) {
		bundle_free(b);
		return e;
	}
	ev.bundle.take = b;
	return host_step(h, &ev);
}

/* ---- pieces ---- */

/* Decrypt a block.  *plain stays NULL if this device has no key for it. */
static enum err decrypt(struct host *h, struct bytes sealed, uint8_t kind, uint8_t **plain,
			size_t *len)
{
	struct seal_info info;
	struct seal_keys keys;
	enum err e = seal_peek(sealed, &info);

	if (e)
		return e;
	if (host_keys(h, info.epoch, &keys))
		return ERR_OK; /* a helper keeps what it cannot read */
	e = pool_open(sealed, &keys, host_folder(h), (enum seal_kind)kind,
		      kind == SEAL_NODE ? NODE_BYTES_MAX : CHUNK_BYTES_MAX, plain, len);
	if (e || kind != SEAL_NODE)
		return e;
	struct entry *at = malloc(MANIFEST_NODE_MAX * sizeof(*at));
	uint8_t depth;
	uint32_t count;

	e = at ? node_decode((struct bytes){*plain, *len}, &depth, at, &count) : fail(ERR_NOMEM);
	free(at);
	return e;
}

static enum err kind_of(struct bytes sealed, uint8_t *ret)
{
	struct seal_info info;
	enum err e = seal_peek(sealed, &info);

	if (!e)
		*ret = info.kind;
	return e || info.kind != SEAL_BUNDLE ? e : fail(ERR_MALFORMED);
}

/* Treat a block that cannot be used as if the peer lacked it.  I3 */
static enum err reject_block(struct host *h, const struct event *ev, enum err why)
{
	if (why == ERR_NOMEM)
		return why;
	return host_step(h, &(struct event){.kind = EV_NO,
					    .peer = ev->peer,
					    .names = {.at = ev->piece.name.b, .count = 1}});
}

/* Store a requested block if it fits, and otherwise stream it.  The caller frees *plain. */
static enum err take_block(struct host *h, struct event *ev, bool fits, uint8_t **plain)
{
	const struct bytes sealed = ev->piece.sealed;
	size_t len = 0;
	enum err e = ev->piece.kind ? ERR_OK : kind_of(sealed, &ev->piece.kind);

	if (!e && ev->piece.kind == SEAL_NODE) /* I2 */
		e = decrypt(h, sealed, SEAL_NODE, plain, &len);
	if (e)
		return reject_block(h, ev, e);
	ev->piece.plain = (struct bytes){*plain, len};
	e = fits ? host_store_block(h, ev, sealed) : ERR_NOSPC;
	if (e != ERR_NOSPC)
		return e;
	e = ev->piece.kind == SEAL_CHUNK ? decrypt(h, sealed, SEAL_CHUNK, plain, &len) : ERR_OK;
	if (e)
		return reject_block(h, ev, e);
	ev->kind = EV_STREAMED;
	ev->piece.plain = (struct bytes){*plain, len};
	ev->piece.refused = fits;
	return host_step(h, ev);
}

static enum err piece_store(struct host *h, uint64_t session, struct bytes sealed,
			    const struct hash *name)
{
	struct event ev = {
		.kind = EV_PIECE,
		.peer = session,
		.piece = {.name = *name, .stored = (uint32_t)sealed.len, .sealed = sealed}};
	struct cache_usage usage;
	uint8_t *plain = NULL;

	const bool measured = host_cache_usage(h, &usage);

	host_lock(h);
	struct node *n = host_node(h);
	const bool wanted = node_expects(n, session, &ev.piece.name, &ev.piece.kind); /* I1 */
	const bool fits = wanted && node_cache_place(n, &ev.piece.name, ev.piece.stored,
						     measured ? &usage : NULL);

	host_unlock(h);
	if (!wanted) {
		ev.kind = EV_WRONG_PIECE;
		return host_step(h, &ev);
	}
	const enum err e = take_block(h, &ev, fits, &plain);

	free(plain);
	return e;
}

/* Hash and store one batch.  Return true if the job must take another. */
static bool store_batch(struct host *h)
{
	struct arrivals_batch batch;
	struct bytes blocks[ARRIVALS_BATCH] = {0};
	struct hash names[ARRIVALS_BATCH];

	arrivals_take(host_arrivals(h), &batch);
	for (size_t k = 0; k < batch.count; k++)
		blocks[k] = (struct bytes){batch.at[k]->sealed, batch.at[k]->len};
	multihash_blake(NULL, blocks, batch.count, names);
	for (size_t k = 0; k < batch.count; k++) {
		const enum err e = piece_store(h, batch.at[k]->session, blocks[k], &names[k]);

		if (e)
			drop(h, batch.at[k]->session, e);
	}
	return arrivals_finish(host_arrivals(h), &batch);
}

/* Between two batches, the job queues itself again, so that other jobs have their turn. */
static void arrivals_job(void *arg)
{
	struct host *h = arg;

	while (store_batch(h) && host_submit(h, arrivals_job, h) != ERR_OK)
		continue;
}

static enum arrivals_result queue_block(struct host *h, uint64_t session, struct bytes sealed)
{
	host_lock(h);
	const struct outlook outlook = node_pieces_outlook(host_node(h), session);

	host_unlock(h);
	return arrivals_add(host_arrivals(h), session, sealed, &outlook);
}

static void on_data(struct host *h, uint64_t session, struct bytes sealed)
{
	if (sealed.len > ENTRY_STORED_MAX) { /* no piece is larger */
		drop(h, session, fail(ERR_MALFORMED));
		return;
	}
	/* When the pool is behind, this thread helps it, and reads nothing meanwhile.  A node must
	 * be known before what follows it. */
	uint8_t kind = 0;
	const bool later =
		sealed.len > PIECE_INLINE_MAX && !kind_of(sealed, &kind) && kind != SEAL_NODE;
	const enum arrivals_result queued =
		later ? queue_block(h, session, sealed) : ARRIVALS_REFUSED;
	struct hash name;

	if (queued == ARRIVALS_NEEDS_JOB && host_submit(h, arrivals_job, h))
		arrivals_job(h);
	if (queued != ARRIVALS_REFUSED)
		return;
	hash_blake(sealed, &name);
	enum err e = piece_store(h, session, sealed, &name);

	if (e)
		drop(h, session, e);
}

/* ---- patches ---- */

struct patch_job {
	struct host *host;
	uint64_t session;
	struct patch patch;
	uint8_t difference[];
};

static void on_patch_ask(struct host *h, uint64_t session, struct patch_ask ask)
{
	step(h, &(struct event){.kind = EV_PATCH,
				.peer = session,
				.patch = {.stage = PATCH_ASKED, .ask = ask}});
}

static void give_up_patch(struct host *h, uint64_t session, const struct hash *name)
{
	step(h, &(struct event){.kind = EV_PATCH,
				.peer = session,
				.patch = {.stage = PATCH_FAILED, .name = *name}});
}

static void rebuild_job(void *arg)
{
	auto_free struct patch_job *job = arg;
	auto_wr block = {0};

	if (!hostpatch_rebuild(job->host, job->session, &job->patch, &block)) {
		give_up_patch(job->host, job->session, &job->patch.name);
		return;
	}
	const enum err e = piece_store(job->host, job->session, wr_view(&block), &job->patch.name);

	if (e)
		drop(job->host, job->session, e);
}

/* Each request allows one patch, so the peer can cause no more work or memory than was asked for.
 */
static void on_patch(struct host *h, uint64_t session, const struct patch *patch,
		     struct inbox_told *t)
{
	struct event ev = {
		.kind = EV_PATCH,
		.peer = session,
		.patch = {.stage = PATCH_CAME, .name = patch->name, .bytes = t->bill.bytes}};

	if (host_step(h, &ev))
		return;
	t->bill.bytes = 0; /* Requested contents are free. */
	struct patch_job *job = malloc(sizeof(*job) + patch->difference.len);

	if (job) {
		*job = (struct patch_job){.host = h, .session = session, .patch = *patch};
		memcpy(job->difference, patch->difference.at, patch->difference.len);
		job->patch.difference.at = job->difference;
		if (host_submit(h, rebuild_job, job) == ERR_OK)
			return;
	}
	free(job);
	give_up_patch(h, session, &patch->name);
}

/* ---- all messages ---- */

static void on_names(struct host *h, struct event *ev, struct inbox_told *t)
{
	t->bill.requests += ev->names.count + (ev->names.below.len ? MAPPING_BELOW_MAX / 32 : 0);
	if (ev->kind == EV_OFFER)
		ev->names.leaving = host_is_leaving(h);
	if (ev->names.is_draft)
		ev->names.full = hostearly_has_bucket(h);
	if (ev->kind == EV_LACK && ev->names.number > WIRE_OFFER_PAGE &&
	    !(ev->names.number & NODE_RECEIPTS_NUMBER_BIT))
		host_lacks(h, ev);
	else
		step(h, ev);
}

static bool on_vector(struct host *h, uint64_t session, const struct wire_message *m)
{
	struct event ev = {.kind = EV_VECTOR, .peer = session};

	ev.vector.take_applied = m->vector.applied;
	ev.vector.heads = m->vector.heads;
	ev.vector.roster = m->vector.roster;
	return step(h, &ev);
}

static bool on_refuse(struct host *h, uint64_t session, const struct wire_message *m)
{
	return step(h, &(struct event){.kind = EV_REFUSE,
				       .peer = session,
				       .refuse = {m->refuse.code, m->refuse.text}});
}

/* The events that carry a message as bytes. */
static const enum event_kind undecoded_kinds[] = {
	[WIRE_ROSTER] = EV_ROSTER,   [WIRE_ACK] = EV_ACK,     [WIRE_CLOCK] = EV_CLOCK,
	[WIRE_HEADS] = EV_HEADS,     [WIRE_CARDS] = EV_CARDS, [WIRE_CARD_DIGEST] = EV_CARDS,
	[WIRE_CARD_INDEX] = EV_CARDS};

static bool on_control(struct host *h, uint64_t session, struct bytes whole,
		       const struct wire_message *m)
{
	struct event ev = {.peer = session};

	switch ((enum wire_type)m->type) {
	case WIRE_JOIN:
		return step(h, &(struct event){.kind = EV_JOIN, .peer = session, .join = m->join});
	case WIRE_REFUSE:
		return on_refuse(h, session, m);
	case WIRE_DELTA:
	case WIRE_PULL:
	case WIRE_CONTACTS:
	case WIRE_ACK_INDEX:
		return step(h, &(struct event){.kind = EV_GOSSIP, .peer = session, .gossip = m});
	case WIRE_VECTOR:
		return on_vector(h, session, m);
	case WIRE_ROSTER:
	case WIRE_ACK:
	case WIRE_CLOCK:
	case WIRE_HEADS:
	case WIRE_CARDS:
	case WIRE_CARD_DIGEST:
	case WIRE_CARD_INDEX:
		ev.kind = undecoded_kinds[m->type];
		ev.message.bytes = whole;
		break;
	case WIRE_LIST_ASK:
	case WIRE_LIST:
	case WIRE_COLLECT:
		ev = (struct event){.kind = EV_BLOCK_LIST, .peer = session, .block_list = m};
		break;
	case WIRE_CHECKPOINT:
	case WIRE_HISTORY:
		ev.kind = m->type == WIRE_HISTORY ? EV_HISTORY : EV_CHECKPOINT;
		ev.body = m->data;
		break;
	case WIRE_KEEP_CHECK:
	case WIRE_KEEP_STATE:
	case WIRE_KEEP_PROMISE:
	case WIRE_STORE_CHECK:
	case WIRE_STORE_STATE:
	case WIRE_HEARD:
	case WIRE_RECEIPT_ASK:
	case WIRE_RECEIPT:
		ev = (struct event){.kind = EV_KEEP_MESSAGE, .peer = session, .keep_message = m};
		break;
	case WIRE_PATCH_ASK:
	case WIRE_PATCH:
	case WIRE_BUNDLE:
	case WIRE_WANT:
	case WIRE_DATA:
	case WIRE_NO:
	case WIRE_CANCEL:
	case WIRE_OFFER:
	case WIRE_DRAFT:
	case WIRE_LACK:
	case WIRE_NEED:
	case WIRE_FORWARD:
	case WIRE_BLOCK_STATE:
	case WIRE_FULL:
	case WIRE_HEADER_ASK:
	case WIRE_HEADERS:
	case WIRE_PING: /* the link's own */
	case WIRE_PONG:
		return true;
	}
	return step(h, &ev);
}

/* Whether a piece was asked for is known when it is hashed: it is charged for with the next. */
static uint32_t unasked(struct host *h, uint64_t session)
{
	host_lock(h);
	const uint64_t bytes = node_take_unasked(host_node(h), session);

	host_unlock(h);
	return (uint32_t)MIN(bytes, UINT32_MAX);
}

/* A DELTA is expanded before it is handled, so it costs as much as the whole vector. */
static uint32_t vector_entries(struct host *h, uint64_t session, const struct wire_message *delta)
{
	host_lock(h);
	const uint32_t known = node_peer_incarnations(host_node(h), session);

	host_unlock(h);
	return known + (uint32_t)(delta->gossip.entries.len / GOSSIP_DELTA_ENTRY);
}

static struct conduct_bill bill_of(struct host *h, uint64_t session, const struct wire_message *m,
				   size_t len)
{
	struct conduct_bill b = {.requests = 1, .bytes = (uint32_t)len};

	if (m->type == WIRE_DATA)
		b.bytes = unasked(h, session);
	else if (m->type == WIRE_ACK && m->ack.len == ACK_SHORT_BYTES) /* two vectors are tried */
		b.requests += 2 * CONDUCT_SIGNATURE;
	else if (m->type == WIRE_BUNDLE || m->type == WIRE_ACK || m->type == WIRE_KEEP_PROMISE ||
		 m->type == WIRE_CHECKPOINT || m->type == WIRE_HISTORY ||
		 m->type == WIRE_STORE_STATE || m->type == WIRE_RECEIPT)
		b.requests += CONDUCT_SIGNATURE;
	else if (m->type == WIRE_ROSTER) /* a record that is new is verified once */
		b.requests += m->roster.count;
	else if (m->type == WIRE_HEADS || m->type == WIRE_CARD_INDEX) /* a whole list is searched */
		b.requests += WIRE_ROSTER_MAX;
	else if (m->type == WIRE_CARDS) /* a new card makes this device visit every member */
		b.requests += MEMBERS_MAX + m->roster.count * CONDUCT_SIGNATURE;
	else if (m->type == WIRE_LIST)
		b.requests += (uint32_t)(m->list.unread.len / HASH_LEN);
	else if (m->type == WIRE_KEEP_CHECK)
		b.requests += (uint32_t)(m->keep.names.len / HASH_LEN);
	else if (m->type == WIRE_RECEIPT_ASK)
		b.requests += CONDUCT_SIGNATURE + (uint32_t)(m->receipt_ask.names.len / HASH_LEN);
	else if (m->type == WIRE_HEADER_ASK)
		b.requests += m->names.count;
	else if (m->type == WIRE_PATCH_ASK)
		b.requests += m->patch_ask.count * (1 + PATCH_BASES_MAX);
	else if (m->type == WIRE_VECTOR)
		b.requests += m->vector.applied->count / VECTOR_ENTRIES;
	else if (m->type == WIRE_DELTA)
		b.requests += vector_entries(h, session, m) / VECTOR_ENTRIES;
	else if (m->type == WIRE_CONTACTS || m->type == WIRE_ACK_INDEX)
		b.requests += CONDUCT_SIGNATURE + (uint32_t)(len / sizeof(uint64_t));
	return b;
}

static enum door_verdict ask_door(struct host *h, uint64_t session, struct bytes message)
{
	assert(message.len > 0);
	host_lock(h);
	const bool is_outsider = node_net_is_outsider(host_node(h), session);

	host_unlock(h);
	return door_judge(is_outsider ? DOOR_OUTSIDER : DOOR_MEMBER, message.at[0], message.len);
}

struct inbox_told inbox_message(struct host *h, uint64_t session, struct bytes message)
{
	/* A message that is skipped is not free. */
	struct inbox_told t = {.bill = {.requests = 1, .bytes = (uint32_t)message.len}};
	struct event ev = {.peer = session};
	struct wire_message m;
	const enum door_verdict verdict = ask_door(h, session, message);

	/* Messages may have been in flight when the replica ended the session. */
	if (verdict == DOOR_CLOSE && !is_closing(h, session))
		drop(h, session, fail(ERR_MALFORMED));
	if (verdict != DOOR_DECODE) /* I4 */
		return t;
	const enum err e = wire_decode(message, &m);

	if (e == ERR_VERSION) /* an unknown type */
		return t;
	if (e) {
		drop(h, session, e);
		return t;
	}
	t.bill = bill_of(h, session, &m, message.len);
	if (m.type == WIRE_BUNDLE)
		on_bundle(h, session, m.bundle, &t);
	else if (m.type == WIRE_DATA)
		on_data(h, session, m.data);
	else if (m.type == WIRE_PATCH_ASK)
		on_patch_ask(h, session, m.patch_ask);
	else if (m.type == WIRE_PATCH)
		on_patch(h, session, &m.patch, &t);
	else if (m.type == WIRE_HEADER_ASK || m.type == WIRE_HEADERS)
		hostseed_message(h, session, &m);
	else if (event_of_names(&m, &ev))
		on_names(h, &ev, &t);
	else
		t.no_space = !on_control(h, session, message, &m);
	return t;
}
