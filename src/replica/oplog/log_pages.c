// SPDX-License-Identifier: MIT
/*
 * log_pages.c - see log_pages.h
 *
 * A page is a list of items, each of which starts with its kind.  Details are kept only for the
 * bundles after the seen vector, because later bundles can name no others.  Runs of dots within it
 * are joined, so a checkpoint has one run for each writer id instead of one for each bundle.  The
 * tags of a branch are all kept, because they tell it from the other branches.
 *
 * A member verifies the pages by importing them and exporting the result.  The import therefore
 * refuses an item that the export would leave out.
 */
#include "replica/oplog/log_pages.h"
#include "replica/oplog/log_base.h"
#include "replica/oplog/log_impl.h"
#include <stdlib.h>

#define ROWS_PER_CALL 16384
#define SEQ_MAX (UINT64_C(1) << 62)
#define RUN_KEY_BYTES 17
#define RUN_VALUE_BYTES 24
#define AGAIN_KEY_BYTES 33

enum item {
	ITEM_LOG = 1,
	ITEM_FORK,
	ITEM_TAG,
	ITEM_CLOCK,
	ITEM_LIFE,
	ITEM_RUN,
	ITEM_AGAIN,
	ITEM_ALIAS,
	ITEM_SPLIT,
	ITEM_HINT, /* a split life; never in a checkpoint */
	ITEM_EXPECTED /* a log and its predecessor; never in a checkpoint */
};

/* Items that are the key of a row, without its letter, and its value.  If the layout of such a row
 * ever changes, it must be converted here. */
static const struct row_item {
	enum item item;
	uint8_t table, key_bytes, value_bytes;
} row_items[] = {[ITEM_LIFE] = {ITEM_LIFE, TABLE_LIFE, 8, 48},
		 [ITEM_AGAIN] = {ITEM_AGAIN, TABLE_AGAIN, 32, 0},
		 [ITEM_ALIAS] = {ITEM_ALIAS, TABLE_ALIAS, 24, 24},
		 [ITEM_SPLIT] = {ITEM_SPLIT, TABLE_SPLIT, 32, HASH_LEN}};

static void put_where(struct wr *w, struct where in)
{
	wr_u64(w, in.inc);
	wr_u64(w, in.seq);
}

static struct where get_where(struct rd *r)
{
	const uint64_t inc = rd_u64(r);

	return (struct where){inc, rd_u64(r)};
}

/* ---- export ---- */

/* Find the row after the cursor.  The caller moves the cursor. */
static enum err next_row(struct log *l, struct snapshot_cursor *at, uint8_t table,
			 struct bytes *key, struct bytes *value)
{
	if (!at->key_len || at->key[0] != table) {
		at->key[0] = table;
		at->key_len = 1;
	}
	return kv_next_in(l->kv, (struct bytes){at->key, at->key_len}, 1, true, key, value);
}

static void move_to(struct snapshot_cursor *at, struct bytes key)
{
	memcpy(at->key, key.at, key.len);
	at->key_len = (uint16_t)key.len;
}

/* Each of the following appends some items and moves the cursor, or returns ERR_NOENT. */

static enum err next_log(struct log *l, struct snapshot_cursor *at, const struct log_inc **ret)
{
	struct bytes key, value;
	const enum err e = next_row(l, at, TABLE_LOG, &key, &value);

	if (e)
		return e;
	move_to(at, key);
	*ret = log_inc_of(l, bytes_get_be64(key.at + 1));
	return *ret ? ERR_OK : fail(ERR_DAMAGED);
}

static enum err export_log(struct log *l, struct log_export *x, struct wr *page)
{
	const struct log_inc *i;
	const enum err e = next_log(l, &x->at, &i);

	if (e)
		return e;
	wr_u8(page, ITEM_LOG);
	put_where(page, (struct where){i->inc, i->seq});
	wr_bytes(page, BYTES_OF(i->device.b));
	wr_u64(page, i->nonce);
	put_where(page, i->follows);
	put_where(page, i->trunk);
	wr_u32(page, i->depth);
	wr_bytes(page, BYTES_OF(i->last.b));
	wr_bytes(page, BYTES_OF(i->born.b));
	vector_encode(page, i->vec);
	return ERR_OK;
}

static enum err export_fork(struct log *l, struct log_export *x, struct wr *page)
{
	const struct log_inc *i;
	const enum err e = next_log(l, &x->at, &i);
	const struct log_fork *f = e ? NULL : log_fork_of(l, i->trunk.inc);

	if (f) {
		wr_u8(page, ITEM_FORK);
		put_where(page, f->at);
	}
	return e;
}

static enum err export_tag(struct log *l, struct log_export *x, struct wr *page)
{
	struct bytes key, value;
	const enum err e = next_row(l, &x->at, TABLE_BUNDLE, &key, &value);

	if (e)
		return e;
	const struct where in = {bytes_get_be64(key.at + 1), bytes_get_be64(key.at + 9)};
	const uint64_t first = log_arrivals_first_tag(l, x->seen, in.inc);

	move_to(&x->at, key);
	if (in.seq < first) {
		bytes_put_be64(x->at.key + 9, first - 1);
		return ERR_OK;
	}
	const struct bundle_tag tag = log_tag(l, in);

	wr_u8(page, ITEM_TAG);
	put_where(page, in);
	wr_bytes(page, BYTES_OF(tag.b));
	return ERR_OK;
}

struct run {
	struct dot first;
	uint64_t last;
	struct where in;
};

static enum err peek_run(struct log *l, struct snapshot_cursor *at, struct run *ret)
{
	struct bytes key, value;
	const enum err e = next_row(l, at, TABLE_DOTS, &key, &value);

	if (e)
		return e;
	if (key.len != RUN_KEY_BYTES || value.len != RUN_VALUE_BYTES)
		return fail(ERR_DAMAGED);
	struct rd r = rd_of(value);

	ret->first = (struct dot){bytes_get_be64(key.at + 1), rd_u64(&r)};
	ret->last = bytes_get_be64(key.at + 9);
	ret->in = get_where(&r);
	return ERR_OK;
}

static struct step_key run_key(const struct run *run)
{
	struct step_key k;

	step_key_init(&k, TABLE_DOTS);
	step_key_u64(&k, run->first.inc);
	step_key_u64(&k, run->last);
	return k;
}

/* If a record has travelled twice, only the set of dots is independent of the order of arrival. */
static bool omits_bundles(const struct log *l, const struct log_export *x)
{
	return x->is_for_digest && l->again;
}

static bool joins(const struct log *l, const struct log_export *x, const struct run *a,
		  const struct run *b)
{
	if (a->first.inc != b->first.inc || a->last + 1 != b->first.op)
		return false;
	return omits_bundles(l, x) || (a->in.inc == b->in.inc &&
				       MAX(a->in.seq, b->in.seq) <= vector_get(x->seen, a->in.inc));
}

/* A joined run names its earliest bundle, so that no author seems not to have seen a record. */
static enum err export_run(struct log *l, struct log_export *x, struct wr *page)
{
	struct run run, next;
	enum err e = peek_run(l, &x->at, &run);

	if (e)
		return e;
	for (;;) {
		const struct step_key k = run_key(&run);

		move_to(&x->at, step_key_view(&k));
		e = peek_run(l, &x->at, &next);
		if (e || !joins(l, x, &run, &next))
			break;
		run.last = next.last;
		run.in.seq = MIN(run.in.seq, next.in.seq);
	}
	wr_u8(page, ITEM_RUN);
	put_where(page, (struct where){run.first.inc, run.first.op});
	wr_u64(page, run.last);
	if (!omits_bundles(l, x))
		put_where(page, run.in);
	return e == ERR_NOENT ? ERR_OK : e;
}

static enum err export_clock(struct log *l, struct log_export *x, struct wr *page)
{
	const struct log_inc *i;
	const enum err e = next_log(l, &x->at, &i);

	if (e)
		return e;
	wr_u8(page, ITEM_CLOCK);
	wr_u64(page, i->inc);
	wr_u64(page, i->most_t);
	return ERR_OK;
}

static enum err export_row(struct log *l, struct snapshot_cursor *at, const struct row_item *kind,
			   struct wr *page)
{
	struct bytes key, value;
	const enum err e = next_row(l, at, kind->table, &key, &value);

	if (e)
		return e;
	if (key.len != 1U + kind->key_bytes || value.len != kind->value_bytes)
		return fail(ERR_DAMAGED);
	move_to(at, key);
	wr_u8(page, (uint8_t)kind->item);
	wr_raw(page, key.at + 1, kind->key_bytes);
	wr_bytes(page, value);
	return ERR_OK;
}

/* Which of two concurrent logs is the first to carry a writer id depends on their arrival. */
static enum err export_life(struct log *l, struct log_export *x, struct wr *page)
{
	const enum err e = export_row(l, &x->at, &row_items[ITEM_LIFE], page);

	if (!e && !page->bad && x->is_for_digest)
		page->len -= sizeof(uint64_t);
	return e;
}

static enum err export_item(struct log *l, struct log_export *x, enum item item, struct wr *page)
{
	static enum err (*const exporters[])(struct log *, struct log_export *, struct wr *) = {
		[ITEM_LOG] = export_log, [ITEM_FORK] = export_fork,   [ITEM_TAG] = export_tag,
		[ITEM_RUN] = export_run, [ITEM_CLOCK] = export_clock, [ITEM_LIFE] = export_life};

	if (item >= ITEM_AGAIN)
		return omits_bundles(l, x) ? ERR_NOENT
					   : export_row(l, &x->at, &row_items[item], page);
	return exporters[item](l, x, page);
}

enum err log_pages_export(struct log *l, struct log_export *x, struct wr *page)
{
	static const uint8_t first_items[] = {ITEM_LOG, ITEM_CLOCK, ITEM_RUN, ITEM_HINT};
	const size_t start = page->len;

	assert(!l->unapplied_count);
	x->at.phase = (uint8_t)MAX(x->at.phase, first_items[x->section]);
	for (uint32_t rows = 0; x->at.phase < first_items[x->section + 1]; rows++) {
		if (page->len - start >= x->bytes || rows == ROWS_PER_CALL)
			return ERR_AGAIN;
		const enum err e = export_item(l, x, x->at.phase, page);

		if (page->bad)
			return fail(ERR_NOMEM);
		if (e == ERR_NOENT)
			x->at = (struct snapshot_cursor){.phase = (uint8_t)(x->at.phase + 1)};
		else if (e)
			return e;
	}
	return ERR_OK;
}

/* ---- import ---- */

static bool is_sound(const struct log *l, const struct log_inc *i)
{
	const struct vector *cut = l->base.cut;

	if (!i->seq || i->seq != vector_get(cut, i->inc) || i->seq >= SEQ_MAX ||
	    log_inc_of(l, i->inc) || !i->depth || i->depth > LOG_INCARNATIONS_MAX)
		return false;
	if (!i->trunk.inc && i->inc != hash_incarnation(&l->folder, &i->device, i->nonce))
		return false;
	return vector_covers(cut, i->vec) && i->follows.seq <= vector_get(cut, i->follows.inc) &&
	       i->trunk.seq <= vector_get(cut, i->trunk.inc);
}

static enum err import_log(struct log *l, struct rd *r)
{
	const struct where last = get_where(r);
	struct log_inc i = {.inc = last.inc, .seq = last.seq};
	struct vector *vec;

	rd_copy(r, i.device.b, sizeof(i.device.b));
	i.nonce = rd_u64(r);
	i.follows = get_where(r);
	i.trunk = get_where(r);
	i.depth = rd_u32(r);
	rd_copy(r, i.last.b, HASH_LEN);
	rd_copy(r, i.born.b, HASH_LEN);
	enum err e = vector_decode(r, &vec);

	if (e)
		return e;
	i.vec = vec;
	e = is_sound(l, &i) ? log_inc_import(l, &i) : fail(ERR_MALFORMED);
	vector_unref(vec);
	return e ? e : log_arrivals_put_tag(l, last, bundle_tag_of(&i.last));
}

static bool has_branch(const struct log *l, uint64_t inc)
{
	for (uint32_t k = 0; k < l->incs_count; k++)
		if (l->incs[k].trunk.inc == inc)
			return true;
	return false;
}

static enum err import_fork(struct log *l, struct rd *r)
{
	const struct where at = get_where(r);

	if (r->bad || !at.inc || at.seq != vector_get(l->base.cut, at.inc) ||
	    l->forks_count >= 2 * LOG_INCARNATIONS_MAX || !has_branch(l, at.inc))
		return fail(ERR_MALFORMED);
	return log_fork_set(l, at);
}

static enum err import_tag(struct log *l, struct rd *r)
{
	const struct where in = get_where(r);
	struct bundle_tag tag;

	rd_copy(r, tag.b, BUNDLE_TAG);
	if (r->bad || !log_base_has(l, in) ||
	    in.seq < log_arrivals_first_tag(l, l->base.seen, in.inc))
		return fail(ERR_MALFORMED);
	return log_arrivals_put_tag(l, in, tag);
}

static enum err import_run(struct log *l, struct rd *r)
{
	const struct where first = get_where(r);
	struct run run = {.first = {first.inc, first.seq}, .last = rd_u64(r)};
	uint8_t value[RUN_VALUE_BYTES];
	struct wr w = {.at = value, .room = sizeof(value)};

	run.in = get_where(r);
	if (r->bad || run.first.op > run.last || !log_base_has(l, run.in))
		return fail(ERR_MALFORMED);
	const struct step_key k = run_key(&run);

	wr_u64(&w, run.first.op);
	put_where(&w, run.in);
	return kv_put(l->kv, step_key_view(&k), wr_view(&w));
}

static enum err import_clock(struct log *l, struct rd *r)
{
	struct log_inc *i = log_inc_of(l, rd_u64(r));

	if (!i)
		return fail(ERR_MALFORMED);
	i->most_t = rd_u64(r);
	i->borrowed = true; /* that only disables a shortcut */
	return r->bad ? fail(ERR_MALFORMED) : log_inc_store(l, i);
}

static enum err import_row(struct log *l, struct rd *r, const struct row_item *kind)
{
	const struct bytes key = rd_bytes(r, kind->key_bytes);
	const struct bytes value = rd_bytes(r, kind->value_bytes);
	struct step_key k;

	if (r->bad)
		return fail(ERR_MALFORMED);
	step_key_init(&k, kind->table);
	step_key_raw(&k, key.at, key.len);
	return kv_put(l->kv, step_key_view(&k), value);
}

static enum err import_life(struct log *l, struct rd *r)
{
	struct rd fields = *r;
	struct device_id device;

	(void)rd_be64(&fields);
	rd_copy(&fields, device.b, sizeof(device.b));
	(void)rd_u64(&fields);
	const struct log_inc *home = log_inc_of(l, rd_u64(&fields));

	if (!home || !device_equal(&home->device, &device))
		return fail(ERR_MALFORMED);
	return import_row(l, r, &row_items[ITEM_LIFE]);
}

enum err log_pages_import(struct log *l, struct bytes page)
{
	static enum err (*const importers[])(struct log *, struct rd *) = {
		[ITEM_LOG] = import_log, [ITEM_FORK] = import_fork,   [ITEM_TAG] = import_tag,
		[ITEM_RUN] = import_run, [ITEM_CLOCK] = import_clock, [ITEM_LIFE] = import_life};
	enum err e = ERR_OK;

	for (struct rd r = rd_of(page); !e && rd_left(&r);) {
		const uint8_t item = rd_u8(&r);

		if (item < ITEM_LOG || item > ITEM_SPLIT)
			return fail(ERR_MALFORMED);
		e = item < ITEM_AGAIN ? importers[item](l, &r)
				      : import_row(l, &r, &row_items[item]);
	}
	return e;
}

static enum err drop_repeat_in_base(void *arg, struct bytes key, struct bytes value)
{
	struct log *l = arg;

	(void)value;
	if (key.len != AGAIN_KEY_BYTES)
		return fail(ERR_DAMAGED);
	const struct where in = {bytes_get_be64(key.at + 17), bytes_get_be64(key.at + 25)};

	return log_base_has(l, in) ? kv_del(l->kv, key) : ERR_OK;
}

enum err log_pages_import_begin(struct log *l, uint64_t number, const struct vector *cut,
				const struct vector *seen)
{
	static const uint8_t repeats[] = {TABLE_AGAIN};

	assert(!l->held);
	enum err e = log_base_begin_load(l, number, cut, seen);

	if (!e)
		e = log_fork_drop_below(l, cut);
	return e ? e : kv_each(l->kv, BYTES_OF(repeats), drop_repeat_in_base, l);
}

static bool is_in_cycle(const struct log *l, const struct log_inc *i, bool by_trunks)
{
	for (uint32_t hops = 0; i && hops <= l->incs_count; hops++)
		i = log_inc_of(l, by_trunks ? i->trunk.inc : i->follows.inc);
	return i != NULL;
}

enum err log_pages_import_end(struct log *l)
{
	if (!vector_equal(l->applied, l->base.cut))
		return fail(ERR_MALFORMED);
	for (uint32_t k = 0; k < l->incs_count; k++)
		if (is_in_cycle(l, &l->incs[k], true) || is_in_cycle(l, &l->incs[k], false))
			return fail(ERR_MALFORMED);
	const enum err e = log_dots_load(l);

	return e ? e : log_split_add_rows(l);
}

/* ---- passes ---- */

static enum err copy_forks(struct log *l, const struct log *live, const struct vector *cut)
{
	for (uint32_t k = 0; k < live->incs_count; k++) {
		const struct log_inc *branch = &live->incs[k];
		const struct log_fork *f = log_fork_of(live, branch->trunk.inc);
		const enum err e =
			f && vector_get(cut, branch->inc) ? log_fork_set(l, f->at) : ERR_OK;

		if (e)
			return e;
	}
	return ERR_OK;
}

static enum err import_split_hint(struct log *l, struct rd *r)
{
	const struct where hint = get_where(r);

	if (log_split_at(l, hint.inc))
		return ERR_OK;
	struct split *splits = realloc(l->splits, (l->splits_count + 1) * sizeof(*splits));

	if (!splits)
		return fail(ERR_NOMEM);
	l->splits = splits;
	splits[l->splits_count++] = (struct split){hint.inc, hint.seq};
	return ERR_OK;
}

static enum err import_hint(struct log *l, struct rd *r)
{
	const uint8_t item = rd_u8(r);

	if (item == ITEM_HINT)
		return import_split_hint(l, r);
	if (item == ITEM_AGAIN)
		return import_row(l, r, &row_items[ITEM_AGAIN]);
	const uint64_t inc = rd_u64(r);

	return log_incs_expect(l, inc, get_where(r));
}

enum err log_pages_begin_pass(struct log *l, const struct log *live, const struct vector *cut,
			      struct bytes hints)
{
	enum err e = copy_forks(l, live, cut);

	l->rebuilding = true;
	for (struct rd r = rd_of(hints); !e && rd_left(&r);)
		e = import_hint(l, &r);
	return e ? e : log_dots_load(l);
}

enum err log_pages_end_pass(struct log *l, struct wr *hints)
{
	struct snapshot_cursor at = {0};

	l->rebuilding = false;
	enum err e = log_split_rebuilt(l);

	if (!e)
		e = log_incs_end_replay(l);
	if (e || !l->stray)
		return e;
	wr_reset(hints);
	for (uint32_t k = 0; k < l->splits_count; k++) {
		wr_u8(hints, ITEM_HINT);
		put_where(hints, (struct where){l->splits[k].life, l->splits[k].trunk});
	}
	for (uint32_t k = 0; l->again && k < l->incs_count; k++) {
		wr_u8(hints, ITEM_EXPECTED);
		wr_u64(hints, l->incs[k].inc);
		put_where(hints, l->incs[k].follows);
	}
	while (!e)
		e = export_row(l, &at, &row_items[ITEM_AGAIN], hints);
	if (e != ERR_NOENT)
		return e;
	return hints->bad ? fail(ERR_NOMEM) : ERR_AGAIN;
}
