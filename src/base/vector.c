// SPDX-License-Identifier: MIT
/* vector.c - see vector.h */
#include "base/vector.h"
#include "base/bisect.h"
#include <stdlib.h>

struct vector *vector_new(const struct where *at, uint32_t count)
{
	struct vector *v = malloc(sizeof(*v) + count * sizeof(v->at[0]));

	if (!v)
		return NULL;
	*v = (struct vector){.refs = 1, .count = count};
	if (count)
		memcpy(v->at, at, count * sizeof(v->at[0]));
	return v;
}

/* The count is bookkeeping, not value: it changes behind a pointer to const. */
static uint32_t *refs_of(const struct vector *v)
{
	return (uint32_t *)(uintptr_t)&v->refs;
}

struct vector *vector_ref(const struct vector *v)
{
	if (v)
		++*refs_of(v);
	return (struct vector *)(uintptr_t)v;
}

void vector_unref(const struct vector *v)
{
	if (!v || --*refs_of(v))
		return;
	ended_unref(v->ended);
	free((void *)(uintptr_t)v);
}

void vector_bind(const struct vector *v, const struct ended *table)
{
	if (!v || v->ended == table)
		return;
	ended_unref(v->ended);
	((struct vector *)(uintptr_t)v)->ended = ended_ref(table);
}

/* The first place whose incarnation is not below inc. */
static uint32_t place(const struct vector *v, uint64_t inc)
{
	return BISECT(k, v ? v->count : 0, v->at[k].inc < inc);
}

static uint64_t listed(const struct vector *v, uint64_t inc)
{
	uint32_t k = place(v, inc);

	return v && k < v->count && v->at[k].inc == inc ? v->at[k].seq : 0;
}

uint64_t vector_generation(const struct vector *v)
{
	return listed(v, ENDED_MARK);
}

/* Return the later of the tables of two vectors. */
static const struct ended *table_of(const struct vector *a, const struct vector *b)
{
	const struct ended *s = a ? a->ended : NULL, *t = b ? b->ended : NULL;

	return !s || (t && t->newest > s->newest) ? t : s;
}

/* Return the highest generation that a vector names, or could name without exceeding a limit. */
static uint64_t covered_generation(const struct vector *v, const struct ended *t, uint64_t limit)
{
	const uint64_t named = vector_generation(v);
	uint64_t covered = named;

	if (!t || named >= MIN(t->newest, limit))
		return named;
	for (const struct ended_log *log = t->at; log < t->at + t->count; log++)
		if (log->generation > named && log->generation <= limit &&
		    listed(v, log->inc) < log->seq)
			limit = log->generation - 1;
	for (const struct ended_log *log = t->at; log < t->at + t->count; log++)
		if (log->generation <= limit)
			covered = MAX(covered, log->generation);
	return covered;
}

/* Return how many bundles of a log a generation includes. */
static uint64_t implied(const struct ended *t, uint64_t generation, uint64_t inc)
{
	const struct ended_log *log = generation ? ended_find(t, inc) : NULL;

	return log && log->generation <= generation ? log->seq : 0;
}

static uint64_t get(const struct vector *v, const struct ended *t, uint64_t inc)
{
	if (!t)
		return listed(v, inc);
	if (inc == ENDED_MARK)
		return covered_generation(v, t, UINT64_MAX);
	return MAX(listed(v, inc), implied(t, vector_generation(v), inc));
}

uint64_t vector_get(const struct vector *v, uint64_t inc)
{
	return v ? get(v, v->ended, inc) : 0;
}

struct vector *vector_with(const struct vector *v, uint64_t inc, uint64_t seq)
{
	uint32_t count = v ? v->count : 0, k = place(v, inc);
	bool there = k < count && v->at[k].inc == inc;
	uint32_t rest = count - k - (there ? 1 : 0);
	struct vector *n = malloc(sizeof(*n) + ((size_t)count + 1) * sizeof(n->at[0]));

	if (!n)
		return NULL;
	*n = (struct vector){.refs = 1,
			     .count = k + (seq ? 1 : 0) + rest,
			     .ended = ended_ref(v ? v->ended : NULL)};
	if (v && k)
		memcpy(n->at, v->at, k * sizeof(n->at[0]));
	if (seq)
		n->at[k] = (struct where){inc, seq};
	if (v && rest)
		memcpy(n->at + k + (seq ? 1 : 0), v->at + count - rest, rest * sizeof(n->at[0]));
	return n;
}

static struct vector *merge(const struct vector *a, const struct vector *b, bool meet)
{
	uint32_t na = a ? a->count : 0, nb = b ? b->count : 0, i = 0, k = 0, n = 0;
	struct vector *v = malloc(sizeof(*v) + ((size_t)na + nb) * sizeof(v->at[0]));

	if (!v)
		return NULL;
	while (i < na || k < nb) {
		if (k == nb || (i < na && a->at[i].inc < b->at[k].inc)) {
			v->at[n] = a->at[i++];
			n += !meet;
		} else if (i == na || b->at[k].inc < a->at[i].inc) {
			v->at[n] = b->at[k++];
			n += !meet;
		} else {
			bool first = (a->at[i].seq < b->at[k].seq) == meet;
			v->at[n++] = first ? a->at[i] : b->at[k];
			i++;
			k++;
		}
	}
	*v = (struct vector){.refs = 1, .count = n, .ended = ended_ref(table_of(a, b))};
	return v;
}

struct vector *vector_fold(const struct vector *v, uint64_t limit)
{
	const uint64_t generation = v ? covered_generation(v, v->ended, limit) : 0;

	if (generation == vector_generation(v))
		return vector_ref(v);
	struct vector *folded = vector_with(v, ENDED_MARK, generation);
	uint32_t kept = 0;

	if (!folded)
		return NULL;
	for (uint32_t k = 0; k < folded->count; k++)
		if (folded->at[k].seq > implied(v->ended, generation, folded->at[k].inc))
			folded->at[kept++] = folded->at[k];
	folded->count = kept;
	return folded;
}

static struct vector *unfold(const struct vector *v, const struct ended *t)
{
	const uint64_t generation = vector_generation(v);

	if (!t || !generation)
		return vector_ref(v);
	struct vector *logs = malloc(sizeof(*logs) + t->count * sizeof(logs->at[0]));

	if (!logs)
		return NULL;
	*logs = (struct vector){.refs = 1, .ended = ended_ref(t)};
	for (const struct ended_log *log = t->at; log < t->at + t->count; log++)
		if (log->generation <= generation)
			logs->at[logs->count++] = (struct where){log->inc, log->seq};
	struct vector *rest = vector_with(v, ENDED_MARK, 0);
	struct vector *whole = rest ? merge(rest, logs, false) : NULL;

	vector_unref(rest);
	vector_unref(logs);
	return whole;
}

struct vector *vector_unfold(const struct vector *v)
{
	return v ? unfold(v, v->ended) : NULL;
}

/* Merge two vectors that may be folded differently. */
static struct vector *combine(const struct vector *a, const struct vector *b, bool meet)
{
	const struct ended *t = table_of(a, b);

	if (!t || !a || !b || vector_generation(a) == vector_generation(b))
		return merge(a, b, meet);
	struct vector *x = unfold(a, t), *y = unfold(b, t);
	struct vector *whole = x && y ? merge(x, y, meet) : NULL;
	struct vector *folded = vector_fold(whole, MAX(vector_generation(a), vector_generation(b)));

	vector_unref(x);
	vector_unref(y);
	vector_unref(whole);
	return folded;
}

struct vector *vector_meet(const struct vector *a, const struct vector *b)
{
	return combine(a, b, true);
}

struct vector *vector_join(const struct vector *a, const struct vector *b)
{
	return combine(a, b, false);
}

bool vector_covers(const struct vector *big, const struct vector *small)
{
	if (big == small) /* often: references to one */
		return true;
	const struct ended *t = table_of(big, small);

	for (uint32_t k = 0; small && k < small->count; k++)
		if (get(big, t, small->at[k].inc) < small->at[k].seq)
			return false;
	return true;
}

bool vector_equal(const struct vector *a, const struct vector *b)
{
	uint32_t na = a ? a->count : 0, nb = b ? b->count : 0;

	if (na == nb && (na == 0 || memcmp(a->at, b->at, na * sizeof(a->at[0])) == 0))
		return true;
	return table_of(a, b) && vector_covers(a, b) && vector_covers(b, a);
}

void vector_encode(struct wr *w, const struct vector *v)
{
	uint32_t count = v ? v->count : 0;

	wr_u32(w, count);
	for (uint32_t k = 0; k < count; k++) {
		wr_u64(w, v->at[k].inc);
		wr_u64(w, v->at[k].seq);
	}
}

enum err vector_decode(struct rd *r, struct vector **ret)
{
	uint32_t count = rd_u32(r);

	if (r->bad || count > VECTOR_MAX || rd_left(r) < (size_t)count * sizeof(struct where))
		return fail(ERR_MALFORMED);
	struct vector *v = malloc(sizeof(*v) + count * sizeof(v->at[0]));
	if (!v)
		return fail(ERR_NOMEM);
	*v = (struct vector){.refs = 1, .count = count};
	for (uint32_t k = 0; k < count; k++) {
		v->at[k].inc = rd_u64(r);
		v->at[k].seq = rd_u64(r);
		if (v->at[k].seq == 0 || (k && v->at[k].inc <= v->at[k - 1].inc)) {
			free(v);
			return fail(ERR_MALFORMED);
		}
	}
	*ret = v;
	return ERR_OK;
}
