// SPDX-License-Identifier: MIT
/*
 * log_split.c - a life that goes on in two branches of a log
 *
 * Two lives of one store name what they make apart (node_start.c); what neither had published yet
 * when the store was copied travels in both branches, and is the same there.  But a modified
 * program, or a machine whose memory was put back, may go on with one life in both: then one dot
 * names two records.  So what such a life made behind the trunk is called by its branch
 * (log_fork.c), everywhere, whichever branch came first.  What one branch alone goes on with keeps
 * its name: as a rule files are open there.
 *
 * Rows tell the records of branches apart, by their sums.  When a life turns out to be split the
 * view is made again, with that known from the start, until what was known is what comes out.
 *
 * I1  splits has every life of which two branches have different records under one dot, with the
 *     outermost trunk behind which it goes on in several
 */
#include "base/hash.h"
#include "replica/oplog/log_impl.h"
#include <stdlib.h>

/* How many branches of branches a log lies in. */
static uint32_t depth(const struct log *l, uint64_t inc)
{
	uint32_t n = 0;

	for (const struct log_inc *i = log_inc_of(l, inc); i && i->trunk.inc; n++)
		i = log_inc_of(l, i->trunk.inc);
	return n;
}

/* Rows of one life after another. */
struct rows_seen {
	struct log *l;
	uint64_t life, trunk, op, branch; /* of the row before */
	struct hash sum;
	uint64_t parts; /* the outermost trunk of which several branches carry it; 0: none */
	bool differs; /* some dot names two records */
};

/* I1 */
static enum err add(struct log *l, const struct rows_seen *s)
{
	uint32_t k = 0;

	if (!s->differs)
		return ERR_OK;
	while (k < l->splits_count && l->splits[k].life != s->life)
		k++;
	if (k < l->splits_count && l->rebuilding)
		return ERR_OK; /* not all branches are there yet */
	if (k == l->splits_count) {
		struct split *p = realloc(l->splits, (k + 1) * sizeof(*p));
		if (!p)
			return fail(ERR_NOMEM);
		l->splits = p;
		l->splits_count++;
	}
	l->splits[k] = (struct split){s->life, s->parts};
	return ERR_OK;
}

static enum err look(void *arg, struct bytes key, struct bytes value)
{
	struct rows_seen *s = arg;
	struct rd r = {.at = key.at + 1, .end = key.at + key.len};
	struct rd rv = rd_of(value);
	const struct rows_seen was = *s;
	enum err e = ERR_OK;

	s->life = rd_be64(&r);
	s->trunk = rd_be64(&r);
	s->op = rd_be64(&r);
	s->branch = rd_be64(&r);
	rd_copy(&rv, s->sum.b, HASH_LEN);
	if (s->life != was.life) {
		e = add(s->l, &was);
		s->parts = 0;
		s->differs = false;
		return e;
	}
	if (s->trunk != was.trunk || s->branch == was.branch)
		return ERR_OK;
	if (!s->parts || depth(s->l, s->trunk) < depth(s->l, s->parts))
		s->parts = s->trunk;
	s->differs |= s->op == was.op && memcmp(&s->sum, &was.sum, sizeof(was.sum)) != 0;
	return ERR_OK;
}

static enum err look_at(struct log *l, struct bytes rows)
{
	struct rows_seen s = {.l = l};
	enum err e = kv_each(l->kv, rows, look, &s);

	return e ? e : add(l, &s);
}

enum err log_split_add_rows(struct log *l)
{
	static const uint8_t rows[] = {TABLE_SPLIT};

	return look_at(l, BYTES_OF(rows));
}

enum err log_split_load(struct log *l)
{
	l->splits_count = 0;
	return log_split_add_rows(l);
}

enum err log_split_rebuilt(struct log *l)
{
	const uint32_t count = l->splits_count;
	struct split *thought = l->splits;

	l->splits = NULL;
	enum err e = log_split_load(l);
	bool same = l->splits_count == count;
	for (uint32_t k = 0; k < count && same; k++)
		same = log_split_at(l, thought[k].life) == thought[k].trunk;
	free(thought);
	if (e || same)
		return e;
	l->stray = true;
	return view_note_stray(l->view);
}

static enum err differs(void *arg, struct bytes key, struct bytes value)
{
	const struct bytes *sum = arg;

	(void)key;
	return bytes_equal(*sum, value) ? ERR_OK : ERR_EXIST;
}

static enum err note(struct log *l, struct dot dot, const struct log_inc *branch,
		     const struct hash *sum)
{
	struct step_key k;

	step_key_init(&k, TABLE_SPLIT);
	step_key_u64(&k, dot.inc);
	const struct bytes life = step_key_view(&k);
	step_key_u64(&k, branch->trunk.inc);
	step_key_u64(&k, dot.op);
	const struct bytes others = step_key_view(&k);
	step_key_u64(&k, branch->inc);
	struct bytes mine = BYTES_OF(sum->b);
	enum err e = kv_put(l->kv, step_key_view(&k), mine);
	if (!e && !log_split_at(l, dot.inc))
		e = kv_each(l->kv, others, differs, &mine);
	if (e != ERR_EXIST)
		return e;
	e = look_at(l, life);
	l->stray = true; /* what came before is called otherwise */
	return e ? e : view_note_stray(l->view);
}

enum err log_split_note(struct log *l, const struct record *r, struct dot dot, uint64_t inc)
{
	const struct log_inc *i = log_inc_of(l, inc);
	struct wr w = {0};

	if (!i || !i->trunk.inc)
		return ERR_OK;
	record_encode(&w, r);
	enum err e = w.bad ? fail(ERR_NOMEM) : ERR_OK;
	struct hash sum; /* who forks must not be able to make two with one */
	hash_blake(wr_view(&w), &sum);
	wr_fini(&w);
	/* What is called by a branch lies behind that. */
	for (; i && i->trunk.inc && i->inc != dot.inc && !e; i = log_inc_of(l, i->trunk.inc))
		e = note(l, dot, i, &sum);
	return e;
}

uint64_t log_split_at(const struct log *l, uint64_t life)
{
	for (uint32_t k = 0; k < l->splits_count; k++)
		if (l->splits[k].life == life)
			return l->splits[k].trunk;
	return 0;
}
