/* SPDX-License-Identifier: MIT */
/* acceptfix.h - a log whose roster and brake are tables, and empty bundles that come to it */
#ifndef ACCEPTFIX_H
#define ACCEPTFIX_H

#include "logfix.h"
#include "replica/oplog/log_impl.h"
#undef fail

enum { A, B, C, D, OWN, DEVICES };
#define ALL UINT64_MAX

struct world {
	struct kv *kv;
	struct view *view;
	struct log *log;
	struct actions acts;
	struct step step;
	uint64_t inc[DEVICES], next[DEVICES]; /* next: another incarnation of the same device */
	uint64_t limit[DEVICES], granted[DEVICES], braked[DEVICES]; /* of inc, not of next */
	uint64_t seen; /* an incarnation that the roster has seen one bundle of; 0: none */
	bool out; /* those that begin now are limited */
};

static inline uint64_t of(const struct world *w, const uint64_t *table, uint64_t inc,
			  uint64_t other)
{
	for (int k = 0; k < DEVICES; k++)
		if (w->inc[k] == inc)
			return table[k];
	return other;
}

static inline uint64_t on_limit(void *arg, const struct log_inc *i)
{
	const struct world *w = arg;

	return of(w, w->limit, i->inc, i->born.b[0] ? 1 : ALL);
}

static inline uint64_t on_granted(void *arg, uint64_t inc)
{
	const struct world *w = arg;

	return of(w, w->granted, inc, inc == w->seen);
}

static inline uint64_t on_braked(void *arg, const struct log_inc *i)
{
	const struct world *w = arg;

	return of(w, w->braked, i->inc, ALL);
}

static inline struct device_id device(int k)
{
	return (struct device_id){{(uint8_t)(k + 1)}};
}

static inline void begin(struct world *w)
{
	static const struct folder_id folder;

	memset(w, 0, sizeof(*w));
	w->kv = kv_new_map();
	logfix_new(w->kv, &folder, &w->view, &w->log);
	log_set_rules(w->log, &(struct log_rules){.arg = w,
						  .limit = on_limit,
						  .granted = on_granted,
						  .braked = on_braked});
	w->step = (struct step){.kv = w->kv, .acts = &w->acts};
	for (int k = 0; k < DEVICES; k++) {
		const struct device_id d = device(k);
		w->inc[k] = hash_incarnation(&folder, &d, 1);
		w->next[k] = hash_incarnation(&folder, &d, 2);
		w->limit[k] = w->braked[k] = ALL;
	}
}

static inline void end(struct world *w)
{
	log_free(w->log);
	view_free(w->view);
	actions_fini(&w->acts);
	kv_free_map(w->kv);
}

/* A bundle without records, of inc[k] or next[k]; it has seen that. */
static inline enum log_verdict comes(struct world *w, int k, bool next, uint64_t seq,
				     struct where saw)
{
	struct bundle *b = calloc(1, sizeof(*b));
	const struct log_inc *i = log_find(w->log, next ? w->next[k] : w->inc[k]);
	enum log_verdict v = 0;

	assert_non_null(b);
	b->head = (struct bundle_head){.device = device(k),
				       .nonce = next ? 2 : 1,
				       .inc = next ? w->next[k] : w->inc[k],
				       .seq = seq,
				       .delta = vector_new(&saw, saw.seq != 0)};
	if (i)
		b->head.prev = i->last;
	if (next && seq == 1)
		b->head.follows = (struct where){w->inc[k], log_find(w->log, w->inc[k])->seq};
	b->raw = calloc(1, 16);
	b->raw_len = 16;
	memcpy(b->hash.b, &b->head.inc, 8);
	memcpy(b->hash.b + 8, &seq, 8);
	w->acts.journal.len = 0;
	assert_int_equal(log_take(w->log, &w->step, NULL, b, &v), ERR_OK);
	return v;
}

/* A bundle of some incarnation of a device, whose number is in *ret; whether it is held. */
static inline bool sends(struct world *w, int k, uint64_t nonce, struct where follows, uint64_t seq,
			 uint64_t *ret)
{
	static const struct folder_id folder;
	struct bundle *b = calloc(1, sizeof(*b));
	enum log_verdict v;

	assert_non_null(b);
	b->head = (struct bundle_head){
		.device = device(k), .nonce = nonce, .seq = seq, .follows = follows};
	b->head.inc = hash_incarnation(&folder, &b->head.device, nonce);
	b->head.delta = vector_new(NULL, 0);
	b->head.roster.b[0] = w->out;
	memcpy(b->hash.b, &b->head.inc, 8);
	b->raw = calloc(1, 16);
	b->raw_len = 16;
	*ret = b->head.inc;
	w->acts.journal.len = 0;
	assert_int_equal(log_take(w->log, &w->step, NULL, b, &v), ERR_OK);
	assert_int_equal(v == LOG_WAITS, !log_find(w->log, *ret));
	return v != LOG_WAITS;
}

/* A device begins an incarnation that goes on from another. */
static inline bool opens(struct world *w, int k, uint64_t nonce, struct where follows,
			 uint64_t *ret)
{
	return sends(w, k, nonce, follows, 1, ret);
}

static const struct where nothing;

static inline struct where saw(const struct world *w, int k, uint64_t seq)
{
	return (struct where){w->inc[k], seq};
}

/* How much of a log is accepted by now. */
static inline uint64_t accepted(struct world *w, uint64_t inc)
{
	(void)log_settled(w->log);
	return log_allowed(w->log, log_find(w->log, inc));
}

#endif
