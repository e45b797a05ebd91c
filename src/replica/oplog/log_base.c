// SPDX-License-Identifier: MIT
/*
 * log_base.c - see log_base.h
 *
 * The tree is defined as the base plus the later bundles.  A device that has verified the base
 * keeps the tree that it has, which may hold tombstones that the base has dropped.  The two are
 * equal unless a later bundle is suspect:
 *
 *  - it has not seen the base's seen vector, or it concerns an inode that it knows to be deleted;
 *  - it repeats a record, or is in a branch, which can change what earlier records mean.
 *
 * Such a bundle makes the tree be rebuilt from the base, once.  One that has not seen the vector
 * waits for that rebuild, so that programs never find what it would revive in the old tree.
 *
 *	'S' 'B'		number, is_load u8, cut, seen, ended logs
 *	'b' 'n'		number and cut of the checkpoint that the tree was built from
 *	'b' 'w'		number and seen vector of the watched checkpoint
 *	'b' 's'		0, and the vector of the suspects
 */
#include "replica/oplog/log_base.h"
#include "replica/oplog/log_impl.h"

#define ROW_LOADED 'n'
#define ROW_WATCHED 'w'
#define ROW_SUSPECTS 's'

static const uint8_t base_key[] = {TABLE_STATE, STATE_BASE};

static void set_vector(const struct vector **to, const struct vector *from)
{
	const struct vector *old = *to;

	*to = vector_ref(from);
	vector_unref(old);
}

void log_base_fini(struct log *l)
{
	vector_unref(l->base.loaded_cut);
	vector_unref(l->base.watched_seen);
	vector_unref(l->base.suspects);
	vector_unref(l->base.cut);
	vector_unref(l->base.seen);
	l->base = (struct log_base){.number = 0};
}

/* ---- rows ---- */

static enum err put_row(struct log *l, struct bytes key, struct wr *take)
{
	const enum err e = take->bad ? fail(ERR_NOMEM) : kv_put(l->kv, key, wr_view(take));

	wr_fini(take);
	return e;
}

static enum err store_base(struct log *l)
{
	struct wr row = {0};

	wr_u64(&row, l->base.number);
	wr_u8(&row, l->base.is_load);
	vector_encode(&row, l->base.cut);
	vector_encode(&row, l->base.seen);
	ended_encode(&row, l->ended);
	return put_row(l, BYTES_OF(base_key), &row);
}

static enum err store_pair(struct log *l, uint8_t name, uint64_t number, const struct vector *vec)
{
	const uint8_t key[] = {TABLE_LOADED, name};
	struct wr row = {0};

	wr_u64(&row, number);
	vector_encode(&row, vec);
	return put_row(l, BYTES_OF(key), &row);
}

static enum err read_vector(struct rd *r, const struct vector **ret)
{
	struct vector *vec;
	const enum err e = vector_decode(r, &vec);

	if (e)
		return e == ERR_NOMEM ? e : fail(ERR_DAMAGED);
	set_vector(ret, vec->count ? vec : NULL);
	vector_unref(vec);
	return ERR_OK;
}

static enum err load_pair(struct log *l, uint8_t name, uint64_t *number, const struct vector **vec)
{
	const uint8_t key[] = {TABLE_LOADED, name};
	struct bytes row;
	const enum err e = kv_get(l->kv, BYTES_OF(key), &row);

	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	struct rd r = rd_of(row);

	*number = rd_u64(&r);
	return read_vector(&r, vec);
}

static enum err read_ended(struct log *l, struct rd *r)
{
	const struct ended *table;
	enum err e = ended_decode(r, &table);

	if (!e)
		e = log_ended_set_table(l, table);
	vector_bind(l->base.cut, table);
	vector_bind(l->base.seen, table);
	ended_unref(table);
	return e == ERR_MALFORMED ? fail(ERR_DAMAGED) : e;
}

static enum err load_base(struct log *l)
{
	struct bytes row;
	enum err e = kv_get(l->kv, BYTES_OF(base_key), &row);

	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	struct rd r = rd_of(row);

	l->base.was_set = true;
	l->base.number = rd_u64(&r);
	l->base.is_load = rd_u8(&r);
	e = read_vector(&r, &l->base.cut);
	if (!e)
		e = read_vector(&r, &l->base.seen);
	return e ? e : read_ended(l, &r);
}

enum err log_base_load(struct log *l)
{
	struct log_base *b = &l->base;
	uint64_t zero;

	log_base_fini(l);
	enum err e = load_base(l);

	if (!e)
		e = load_pair(l, ROW_LOADED, &b->loaded, &b->loaded_cut);
	if (!e)
		e = load_pair(l, ROW_WATCHED, &b->watched, &b->watched_seen);
	return e ? e : load_pair(l, ROW_SUSPECTS, &zero, &b->suspects);
}

/* ---- the base ---- */

static enum err unsettle(struct log *l)
{
	l->stray = true;
	return view_note_stray(l->view);
}

/* Two checkpoints can have one number if two admins proposed at once. */
static bool is_built_from_base(const struct log *l)
{
	return l->base.loaded == l->base.number && vector_equal(l->base.loaded_cut, l->base.cut);
}

static enum err set_base(struct log *l, uint64_t number, const struct vector *cut,
			 const struct vector *seen)
{
	l->base.number = number;
	l->base.was_set = true;
	l->base.is_load = false;
	set_vector(&l->base.cut, cut);
	set_vector(&l->base.seen, seen);
	l->incs_news = true;
	const struct ended *table = cut ? cut->ended : NULL;
	const bool is_earlier = l->rebuilding && !ended_extends(table, l->ended);
	const enum err e = is_earlier ? ERR_OK : log_ended_set_table(l, table);

	return e ? e : store_base(l);
}

enum err log_base_set(struct log *l, uint64_t number, const struct vector *cut,
		      const struct vector *seen)
{
	const enum err e = set_base(l, number, cut, seen);

	return e || (number && vector_covers(l->applied, cut)) ? e : unsettle(l);
}

enum err log_base_reject_tree(struct log *l)
{
	l->base.is_unfit = true;
	return unsettle(l);
}

bool log_base_is_unfit(const struct log *l)
{
	return l->base.is_unfit;
}

enum err log_base_expect_load(struct log *l)
{
	l->base.is_load = true;
	l->base.loaded = 0;
	enum err e = store_base(l);

	if (!e)
		e = store_pair(l, ROW_LOADED, 0, l->base.loaded_cut);
	return e ? e : unsettle(l);
}

enum err log_base_begin_load(struct log *l, uint64_t number, const struct vector *cut,
			     const struct vector *seen)
{
	const enum err e = set_base(l, number, cut, seen);

	l->base.loaded = number;
	set_vector(&l->base.loaded_cut, l->base.cut);
	return e ? e : store_pair(l, ROW_LOADED, number, l->base.cut);
}

uint64_t log_base_number(const struct log *l)
{
	return l->base.number;
}

const struct vector *log_base_cut(const struct log *l)
{
	return l->base.cut;
}

bool log_base_has(const struct log *l, struct where in)
{
	return in.seq && in.seq <= vector_get(l->base.cut, in.inc);
}

bool log_base_is_ahead(const struct log *l)
{
	if (!l->base.number || is_built_from_base(l))
		return false;
	return l->base.is_load || !vector_covers(l->applied, l->base.cut);
}

uint64_t log_base_start(const struct log *l, uint64_t inc)
{
	return MAX(vector_get(l->base.cut, inc), vector_get(l->base.loaded_cut, inc));
}

bool log_base_exchanges(const struct log *l, const struct vector *peer)
{
	return vector_covers(peer, l->base.cut) && vector_covers(peer, l->base.loaded_cut) &&
	       !log_base_is_ahead(l);
}

/* ---- suspect bundles ---- */

bool log_base_has_seen(const struct log *l, const struct vector *seen, uint64_t inc,
		       const struct vector *vec)
{
	for (uint32_t k = 0; seen && k < seen->count; k++) {
		const struct where in = seen->at[k];

		if (in.inc != inc && vector_get(vec, in.inc) < in.seq && !log_descends(l, inc, in))
			return false;
	}
	return true;
}

bool log_base_defers(const struct log *l, uint64_t inc, const struct vector *vec)
{
	return l->base.number && !is_built_from_base(l) && !log_base_is_ahead(l) &&
	       !log_base_has_seen(l, l->base.seen, inc, vec);
}

static enum err add_suspect(struct log *l, struct where in)
{
	const struct vector *more = vector_with(l->base.suspects, in.inc, in.seq);

	if (!more)
		return fail(ERR_NOMEM);
	vector_unref(l->base.suspects);
	l->base.suspects = more;
	return store_pair(l, ROW_SUSPECTS, 0, more);
}

enum err log_base_note(struct log *l, struct where in, const struct vector *vec)
{
	struct log_base *b = &l->base;
	const bool is_suspect = b->is_suspect || log_inc_of(l, in.inc)->trunk.inc;
	enum err e = ERR_OK;

	b->is_suspect = false;
	if (is_suspect || !log_base_has_seen(l, b->watched_seen, in.inc, vec))
		e = add_suspect(l, in);
	if (e || !b->number || is_built_from_base(l))
		return e;
	if (!log_base_has_seen(l, b->seen, in.inc, vec))
		return log_base_reject_tree(l);
	return is_suspect && !l->stray ? unsettle(l) : ERR_OK;
}

enum err log_base_watch(struct log *l, uint64_t number, const struct vector *seen)
{
	l->base.watched = number;
	set_vector(&l->base.watched_seen, seen);
	return store_pair(l, ROW_WATCHED, number, seen);
}

bool log_base_fits(const struct log *l, uint64_t number, const struct vector *cut)
{
	return l->base.watched == number && vector_covers(cut, l->base.suspects);
}
