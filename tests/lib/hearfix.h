/* SPDX-License-Identifier: MIT */
/*
 * hearfix.h - one node, the founder's, that hears bundles as tests sign them, and its owner
 *
 * Everything that cannot happen fails the running test.
 */
#ifndef HEARFIX_H
#define HEARFIX_H

#include "fake_suite.h"
#include "replica/node.h"
#include "replica/oplog/log.h"
#include "replica/step/step.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include <cmocka.h>

enum who { V, M, B, READER, WHO };
#define SESSION 7
#define WALL_MS INT64_C(1793000000000)

struct author {
	struct sign_pair pair;
	uint64_t nonce, inc, seq;
	struct hash prev;
};
struct world {
	struct node_config config;
	struct kv *kv;
	struct node *node;
	struct hash head;
	struct seal_keys keys;
	struct author who[WHO];
	struct wr journal;
	size_t frames[8192];
	uint32_t frames_count, rebuilt;
	uint64_t now, dropped; /* dropped: the last session that the node ended */
	size_t most; /* journal bytes of one step */
};
struct forged { /* what a bundle says beside what its author's log demands */
	const struct vector *delta;
	const struct record *records;
	uint32_t count;
	bool broken_chain;
	struct where follows;
};

static inline struct bundle *opened(struct world *w, struct bytes raw);

static inline enum err open_again(void *arg, struct bytes raw, struct bundle **ret)
{
	*ret = opened(arg, raw);
	return ERR_OK;
}

static inline void append(struct world *w, struct bytes payload)
{
	assert_true(w->frames_count < ARRAY_LEN(w->frames));
	if (!payload.len)
		return;
	wr_bytes(&w->journal, payload);
	w->frames[w->frames_count++] = w->journal.len;
}

/* The view once more from the journal, as its owner does it when it is told to. */
static inline void rebuild(struct world *w, struct actions *acts)
{
	w->rebuilt++;
	assert_int_equal(node_rebuild_begin(w->node), ERR_OK);
	for (uint32_t k = 0; k < w->frames_count; k++) {
		size_t at = k ? w->frames[k - 1] : 0;
		struct bytes payload = {w->journal.at + at, w->frames[k] - at};
		assert_int_equal(node_rebuild_frame(w->node, at, payload, open_again, w), ERR_OK);
	}
	assert_int_equal(node_rebuild_end(w->node, acts), ERR_OK);
	assert_false(node_wants_rebuild(w->node));
}

static inline enum err step(struct world *w, struct event *ev)
{
	struct actions acts = {0};

	ev->now_usec = w->now += 1000;
	ev->wall_ms = WALL_MS;
	ev->journal_at = w->journal.len;
	enum err e = node_step(w->node, ev, &acts);
	append(w, wr_view(&acts.journal));
	if (node_wants_rebuild(w->node))
		rebuild(w, &acts);
	w->most = MAX(w->most, acts.journal.len);
	for (uint32_t k = 0; k < acts.count; k++)
		if (acts.at[k].kind == ACT_DROP)
			w->dropped = acts.at[k].drop.peer;
	actions_fini(&acts);
	return e;
}

static inline void roster_entry(struct wr *journal, struct bytes record)
{
	wr_u8(journal, J_ROSTER);
	wr_u32(journal, (uint32_t)record.len);
	wr_bytes(journal, record);
}

static inline void signed_record(struct world *w, struct member_record *m, struct wr *record)
{
	m->folder = w->config.folder;
	m->author = w->config.device.pub;
	m->parents_count = 1;
	m->parents[0] = w->head;
	member_encode(record, m, &w->config.device);
	hash_blake(wr_view(record), &w->head);
}

static inline void author_init(struct world *w, struct author *a, uint8_t n, uint64_t nonce)
{
	uint8_t seed[32];

	memset(seed, n, sizeof(seed));
	memset(a, 0, sizeof(*a));
	sign_pair_init(&a->pair, seed);
	a->nonce = nonce;
	a->inc = hash_incarnation(&w->config.folder, &a->pair.pub, nonce);
}

static inline void found(struct world *w)
{
	struct wr founding = {0};
	uint8_t seed[32] = {99};

	sign_pair_init(&w->config.device, seed);
	memcpy(w->config.device_name, "founder", 8);
	assert_int_equal(node_found(&w->config, bytes_text("folder"), 1, &founding), ERR_OK);
	struct rd r = rd_of(wr_view(&founding));
	for (int k = 0; k < 2; k++) {
		rd_u8(&r);
		hash_blake(rd_bytes(&r, rd_u32(&r)), &w->head);
	}
	for (uint8_t k = 0; k < WHO; k++) {
		struct wr record = {0};
		struct member_record add = {.kind = MEMBER_ADD,
					    .role = k == READER ? ROLE_READER : ROLE_WRITER,
					    .name = bytes_text("member")};
		author_init(w, &w->who[k], (uint8_t)(k + 1), 1);
		add.subject = w->who[k].pair.pub;
		signed_record(w, &add, &record);
		roster_entry(&founding, wr_view(&record));
		wr_fini(&record);
	}
	append(w, wr_view(&founding));
	wr_fini(&founding);
}

/* B connects, which passes on what the others sign. */
static inline void meet(struct world *w)
{
	struct event up = {.kind = EV_UP, .peer = SESSION};

	up.up.device = w->who[B].pair.pub;
	assert_int_equal(step(w, &up), ERR_OK);
}

static inline struct world *world_new(void)
{
	struct world *w = calloc(1, sizeof(*w));
	struct event start = {.kind = EV_START};
	struct node_keys keys;

	seal_use_fake(true);
	found(w);
	w->kv = kv_new_map();
	w->node = node_new(w->kv, &w->config);
	assert_int_equal(node_replay(w->node, 0, wr_view(&w->journal), NULL, NULL), ERR_OK);
	node_keys(w->node, &keys);
	w->keys = keys.newest;
	assert_int_equal(step(w, &start), ERR_OK);
	meet(w);
	return w;
}

static inline void world_free(struct world *w)
{
	view_check(node_view(w->node));
	node_free(w->node);
	kv_free_map(w->kv);
	wr_fini(&w->journal);
	free(w);
}

static inline void raw_bundle(struct world *w, struct author *a, const struct forged *f,
			      struct wr *raw)
{
	static const uint8_t nonce[SEAL_NONCE];
	struct wr body = {0}, sealed = {0};
	struct bundle_head h = {.folder = w->config.folder,
				.device = a->pair.pub,
				.nonce = a->nonce,
				.inc = a->inc,
				.seq = ++a->seq,
				.prev = a->prev,
				.roster = w->head,
				.epoch = w->keys.epoch};

	h.follows = f->follows;
	if (f->broken_chain)
		h.prev.b[0] ^= 1;
	h.delta = vector_ref(f->delta);
	for (uint32_t k = 0; k < f->count; k++)
		record_encode(&body, &f->records[k]);
	seal_piece(&sealed, &w->keys, &w->config.folder, SEAL_BUNDLE, 0, (uint32_t)body.len,
		   wr_view(&body), nonce);
	h.body = wr_view(&sealed);
	bundle_encode(raw, &h);
	bundle_sign(raw, 0, &a->pair);
	bundle_hash(wr_view(raw), &a->prev);
	vector_unref(h.delta);
	wr_fini(&sealed);
	wr_fini(&body);
}

static inline struct bundle *opened(struct world *w, struct bytes raw)
{
	struct bundle *b = calloc(1, sizeof(*b));
	struct seal_info info;

	b->raw = malloc(raw.len);
	memcpy(b->raw, raw.at, raw.len);
	b->raw_len = raw.len;
	assert_int_equal(bundle_decode((struct bytes){b->raw, raw.len}, &b->head), ERR_OK);
	bundle_hash(raw, &b->hash);
	b->plain = malloc(b->head.body.len);
	assert_int_equal(
		seal_open(b->head.body, &w->keys, &w->config.folder, SEAL_BUNDLE, b->plain, &info),
		ERR_OK);
	assert_int_equal(bundle_records(b, info.plain_len), ERR_OK);
	return b;
}

static inline enum err say(struct world *w, enum who who, const struct forged *f)
{
	struct event ev = {.kind = EV_BUNDLE, .peer = SESSION};
	struct wr raw = {0};

	raw_bundle(w, &w->who[who], f, &raw);
	ev.bundle.take = opened(w, wr_view(&raw));
	wr_fini(&raw);
	return step(w, &ev);
}

static inline uint64_t applied(struct world *w, enum who who)
{
	return vector_get(node_vector(w->node), w->who[who].inc);
}

static inline struct record attr_record(uint64_t inc, uint64_t op, uint64_t t)
{
	struct record r = {.kind = REC_ATTR, .inode = INODE_ROOT, .dot = {inc, op}, .t = t};

	r.attr.field = ATTR_MODE;
	r.attr.mode = 0700;
	return r;
}

/* Bytes of a bundle made but not said. */
static inline struct wr made(struct world *w, enum who who, const struct forged *f)
{
	struct wr raw = {0};

	raw_bundle(w, &w->who[who], f, &raw);
	return raw;
}

static inline enum err hear(struct world *w, struct bytes raw)
{
	struct event ev = {.kind = EV_BUNDLE, .peer = SESSION};

	ev.bundle.take = opened(w, raw);
	return step(w, &ev);
}

/* The whole journal into a node on fresh rows, as after the loss of the index. */
static inline void replayed_alike(struct world *w)
{
	struct node *was = w->node;
	struct kv *kv = w->kv;
	struct event start = {.kind = EV_START};
	struct hash before, after;

	assert_int_equal(view_digest(node_view(w->node), &before), ERR_OK);
	w->kv = kv_new_map();
	w->config.seed[0]++; /* as ever, fresh */
	w->node = node_new(w->kv, &w->config);
	for (uint32_t k = 0; k < w->frames_count; k++) {
		size_t at = k ? w->frames[k - 1] : 0;
		struct bytes payload = {w->journal.at + at, w->frames[k] - at};
		assert_int_equal(node_replay(w->node, at, payload, open_again, w), ERR_OK);
	}
	assert_int_equal(step(w, &start), ERR_OK);
	assert_int_equal(view_digest(node_view(w->node), &after), ERR_OK);
	assert_memory_equal(before.b, after.b, HASH_LEN);
	node_free(was);
	kv_free_map(kv);
}

#endif
