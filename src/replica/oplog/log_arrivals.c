// SPDX-License-Identifier: MIT
/*
 * log_arrivals.c - in what order bundles came to be held, where they stand, and what a peer lacks
 *
 * Arrivals are numbered from 1, causes before what they caused: whoever lacks some gets them in
 * that order (spread.c).
 */
#include "replica/oplog/log_base.h"
#include "replica/oplog/log_impl.h"

static enum err put_bundle(struct log *l, struct where in, uint64_t number, struct bundle_tag tag)
{
	struct step_key k;
	uint8_t value[sizeof(number) + BUNDLE_TAG];

	bytes_put_u64(value, number);
	memcpy(value + sizeof(number), tag.b, BUNDLE_TAG);
	step_key_init(&k, TABLE_BUNDLE);
	step_key_u64(&k, in.inc);
	step_key_u64(&k, in.seq);
	return kv_put(l->kv, step_key_view(&k), BYTES_OF(value));
}

enum err log_arrivals_put_tag(struct log *l, struct where in, struct bundle_tag tag)
{
	return put_bundle(l, in, 0, tag);
}

enum err log_arrive(struct log *l, struct where in, const struct hash *hash, uint64_t at,
		    uint32_t len)
{
	struct step_key k;
	uint8_t value[36];
	struct wr w = {.at = value, .room = sizeof(value)};

	wr_u64(&w, in.inc);
	wr_u64(&w, in.seq);
	wr_u64(&w, at);
	wr_u32(&w, len);
	wr_u64(&w, l->arrived_bytes);
	step_key_init(&k, TABLE_ARRIVAL);
	step_key_u64(&k, l->arrivals);
	enum err e = kv_put(l->kv, step_key_view(&k), wr_view(&w));
	if (!e)
		e = put_bundle(l, in, l->arrivals, bundle_tag_of(hash));
	if (e)
		return e;
	l->arrivals++;
	l->arrived_bytes += len;
	return ERR_OK;
}

/* A branch keeps all its tags.  A bundle whose author did not know of the fork names the branch by
 * a tag alone, and could not be placed without it. */
uint64_t log_arrivals_first_tag(const struct log *l, const struct vector *seen, uint64_t inc)
{
	const struct log_inc *i = log_inc_of(l, inc);

	return i && i->trunk.inc ? 0 : vector_get(seen, inc);
}

struct bundle_tag log_tag(struct log *l, struct where in)
{
	const struct log_inc *i = log_inc_of(l, in.inc);
	struct bundle_tag t = {{0}};
	struct step_key k;
	struct bytes value;

	if (i && in.seq && in.seq == i->seq) /* what each greeting tells of each incarnation */
		return bundle_tag_of(&i->last);
	if (in.seq < log_arrivals_first_tag(l, l->base.seen, in.inc))
		return t; /* a device that has loaded the base does not have it either */
	step_key_init(&k, TABLE_BUNDLE);
	step_key_u64(&k, in.inc);
	step_key_u64(&k, in.seq);
	if (kv_get(l->kv, step_key_view(&k), &value))
		return t;
	struct rd r = rd_of(value);
	(void)rd_u64(&r);
	rd_copy(&r, t.b, sizeof(t.b));
	return t;
}

enum err log_tell_tags(struct log *l, struct bundle_head *h)
{
	uint32_t count = h->delta ? h->delta->count : 0;

	h->tags = calloc(MAX(count, 1u), sizeof(*h->tags));
	for (uint32_t k = 0; h->tags && k < count; k++)
		h->tags[k] = log_tag(l, h->delta->at[k]); /* none has the number of what is gone */
	return h->tags ? ERR_OK : fail(ERR_NOMEM);
}

/* Theirs under that number is another: from there on, and if that is not enough, from further and
 * further before. */
void log_doubts(struct log *l, struct where in)
{
	l->doubt_back = l->doubt.inc == in.inc && l->doubt_back ? l->doubt_back * 2 : 1;
	l->doubt = (struct where){in.inc, in.seq - MIN(in.seq, l->doubt_back)};
	l->doubt.seq = MAX(l->doubt.seq, vector_get(l->base.cut, in.inc));
	l->doubting = true;
}

bool log_doubt(struct log *l, struct where *ret)
{
	bool any = l->doubting;

	*ret = l->doubt;
	l->doubting = false;
	return any;
}

uint64_t log_arrivals(const struct log *l)
{
	return l->arrivals;
}

enum err log_arrival(struct log *l, uint64_t number, struct arrival *ret)
{
	struct step_key k;
	struct bytes value;

	step_key_init(&k, TABLE_ARRIVAL);
	step_key_u64(&k, number);
	enum err e = kv_get(l->kv, step_key_view(&k), &value);
	if (e)
		return e;
	struct rd r = rd_of(value);
	struct arrival a;
	a.in.inc = rd_u64(&r);
	a.in.seq = rd_u64(&r);
	a.at = rd_u64(&r);
	a.len = rd_u32(&r);
	a.bytes_before = rd_u64(&r);
	if (!rd_done(&r))
		return fail(ERR_DAMAGED);
	*ret = a;
	return ERR_OK;
}

enum err log_arrivals_load(struct log *l)
{
	struct arrival last = {.len = 0};
	const enum err e = l->arrivals > 1 ? log_arrival(l, l->arrivals - 1, &last) : ERR_OK;

	l->arrived_bytes = last.bytes_before + last.len;
	return e == ERR_NOENT ? fail(ERR_DAMAGED) : e;
}

enum err log_arrivals_find(struct log *l, struct where in, uint64_t *ret)
{
	struct step_key k;
	struct bytes value;

	step_key_init(&k, TABLE_BUNDLE);
	step_key_u64(&k, in.inc);
	step_key_u64(&k, in.seq);
	const enum err e = kv_get(l->kv, step_key_view(&k), &value);

	if (e)
		return e;
	struct rd r = rd_of(value);

	*ret = rd_u64(&r);
	return ERR_OK;
}

uint64_t log_bytes(struct log *l)
{
	uint64_t first = l->arrivals, number;
	struct arrival a;

	for (uint32_t k = 0; l->applied && k < l->applied->count; k++) {
		const struct where last = l->applied->at[k];
		const struct where next = {last.inc, log_base_start(l, last.inc) + 1};

		if (next.seq <= last.seq && !log_arrivals_find(l, next, &number))
			first = MIN(first, number);
	}
	return log_arrival(l, first, &a) ? 0 : l->arrived_bytes - a.bytes_before;
}

enum err log_first_lacking(struct log *l, const struct vector *peer, uint64_t *ret)
{
	uint64_t low = l->arrivals;

	for (uint32_t i = 0; l->held && i < l->held->count; i++) {
		struct where in = l->held->at[i];
		uint64_t theirs = MAX(vector_get(peer, in.inc), log_base_start(l, in.inc));
		uint64_t number;

		if (theirs >= in.seq)
			continue;
		enum err e = log_arrivals_find(l, (struct where){in.inc, theirs + 1}, &number);
		if (e)
			return e;
		low = MIN(low, number);
	}
	*ret = low;
	return ERR_OK;
}

uint64_t log_lacks(const struct log *l, const struct vector *peer)
{
	uint64_t sum = 0;

	for (uint32_t i = 0; i < l->incs_count; i++) {
		const struct where in = {l->incs[i].inc, l->incs[i].seq};
		sum += in.seq - MIN(in.seq, vector_get(peer, in.inc));
	}
	return sum;
}
