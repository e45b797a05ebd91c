// SPDX-License-Identifier: MIT
/* alert_rows.c - encode and find the rows of the mass-change guard: see alert_rows.h */
#include "replica/tree/history/alert_rows.h"
#include "replica/tree/rows.h"

enum alert_row {
	ROW_AUTHOR = 'a',
	ROW_BURST = 'b',
	ROW_CHANGE = 'c',
	ROW_ENTRY = 'e',
	ROW_LATEST = 'i',
	ROW_ACCIDENT = 'n',
	ROW_WINDOW = 'w'
};

/* ---- encoding ---- */

/* One function per struct lists its fields.  It writes them to w, or reads them if w is NULL. */
struct fields {
	struct wr *w;
	struct rd r;
};

static uint64_t number(struct fields *f, uint64_t value)
{
	if (!f->w)
		return rd_u64(&f->r);
	wr_u64(f->w, value);
	return value;
}

static uint8_t byte(struct fields *f, uint8_t value)
{
	if (!f->w)
		return rd_u8(&f->r);
	wr_u8(f->w, value);
	return value;
}

static void raw(struct fields *f, uint8_t *at, size_t len)
{
	if (f->w)
		wr_raw(f->w, at, len);
	else
		rd_copy(&f->r, at, len);
}

static void numbers(struct fields *f, uint64_t *const *at, size_t count)
{
	for (size_t k = 0; k < count; k++)
		*at[k] = number(f, *at[k]);
}

static void times(struct fields *f, int64_t *const *at, size_t count)
{
	for (size_t k = 0; k < count; k++)
		*at[k] = (int64_t)number(f, (uint64_t)*at[k]);
}

/* Return true at the end of a row that is being read.  Those of earlier versions end sooner. */
static bool has_ended(struct fields *f)
{
	return !f->w && !rd_left(&f->r);
}

static void author_fields(struct fields *f, struct alert_author *a)
{
	uint64_t *const n[] = {&a->clock.elapsed_ms,
			       &a->last,
			       &a->first,
			       &a->files,
			       &a->names,
			       &a->active_ms,
			       &a->active_files,
			       &a->run,
			       &a->accepted_through,
			       &a->swept,
			       &a->restore_mark.inc,
			       &a->restore_mark.op,
			       &a->restore_from,
			       &a->restore_first,
			       &a->restore_last};
	int64_t *const t[] = {&a->clock.author_ms, &a->clock.local_ms, &a->run_ms, &a->restore_ms};

	numbers(f, n, ARRAY_LEN(n));
	times(f, t, ARRAY_LEN(t));
	a->growing = byte(f, a->growing);
	a->prune = byte(f, a->prune);
	if (has_ended(f))
		return;
	a->harmless = number(f, a->harmless);
	a->intended.inc = number(f, a->intended.inc);
	a->intended.op = number(f, a->intended.op);
}

static void entry_fields(struct fields *f, struct alert_entry *e)
{
	uint64_t *const n[] = {&e->run,        &e->elapsed_ms,       &e->dot.inc,
			       &e->dot.op,     &e->in.inc,           &e->in.seq,
			       &e->inode.inc,  &e->inode.op,         &e->version.inc,
			       &e->version.op, &e->name_id.t,        &e->name_id.inc,
			       &e->name_id.h,  &e->place.parent.inc, &e->place.parent.op};
	int64_t *const t[] = {&e->wall_ms, &e->mtime_ns};

	numbers(f, n, ARRAY_LEN(n));
	times(f, t, ARRAY_LEN(t));
	e->kind = byte(f, (uint8_t)e->kind);
	e->type = byte(f, (uint8_t)e->type);
	e->had_links = byte(f, e->had_links);
	e->after_pause = byte(f, e->after_pause);
	e->place.name_len = byte(f, (uint8_t)e->place.name_len);
	raw(f, e->place.name, e->place.name_len);
	if (f->w ? !e->weight && e->harm == HARM_FILE : has_ended(f))
		return;
	e->weight = number(f, e->weight);
	e->deletes = byte(f, e->deletes);
	if (!has_ended(f))
		e->harm = byte(f, (uint8_t)e->harm);
}

static void window_fields(struct fields *f, struct alert_window *w)
{
	uint64_t *const n[] = {&w->first, &w->last, &w->files, &w->deleted, &w->total};

	numbers(f, n, ARRAY_LEN(n));
}

static void change_fields(struct fields *f, struct alert_change *c)
{
	uint64_t *const n[] = {&c->last,        &c->files,       &c->last_dot.inc, &c->last_dot.op,
			       &c->last_in.inc, &c->last_in.seq, &c->bulk_dot.inc, &c->bulk_dot.op,
			       &c->bulk_in.inc, &c->bulk_in.seq};
	int64_t *const t[] = {&c->first_ms, &c->last_ms};

	numbers(f, n, ARRAY_LEN(n));
	times(f, t, ARRAY_LEN(t));
	c->raised = byte(f, c->raised);
	if (has_ended(f)) {
		c->raised_at = c->last;
		c->arrived_ms = 0; /* alerts_expire() dates it */
		return;
	}
	c->raised_at = number(f, c->raised_at);
	c->arrived_ms = (int64_t)number(f, (uint64_t)c->arrived_ms);
}

static void latest_fields(struct fields *f, struct alert_latest *l)
{
	l->position = number(f, l->position);
	l->counted = byte(f, l->counted);
}

static bool is_read(struct view *v, const struct fields *f)
{
	if (!rd_done(&f->r))
		rows_fail(v, fail(ERR_DAMAGED));
	return !v->bad;
}

/* ---- keys ---- */

static struct rkey key_of(enum alert_row row, const struct device_id *d)
{
	struct rkey k = rows_key(TABLE_ALERT);

	k.b[k.len++] = (uint8_t)row;
	if (d)
		rows_key_part(&k, BYTES_OF(d->b));
	return k;
}

static struct rkey numbered_key(enum alert_row row, const struct device_id *d, uint64_t n)
{
	struct rkey k = key_of(row, d);

	rows_key_u64(&k, n);
	return k;
}

static struct rkey latest_key(struct inode_id inode, const struct device_id *d)
{
	struct rkey k = key_of(ROW_LATEST, NULL);

	rows_key_inode(&k, inode);
	if (d)
		rows_key_part(&k, BYTES_OF(d->b));
	return k;
}

/* Find the first row of a device whose number is at least *n, and set *n to that number. */
static bool seek(struct view *v, enum alert_row row, const struct device_id *d, uint64_t *n,
		 struct wr *value)
{
	const struct rkey from = numbered_key(row, d, *n);
	const size_t prefix = from.len - sizeof(*n);
	struct rkey found;

	if (!rows_next(v, &from, prefix, false, &found, value))
		return false;
	struct rd r = {.at = found.b + prefix, .end = found.b + found.len};

	*n = rd_be64(&r);
	return true;
}

static struct device_id device_at_end(const struct rkey *k)
{
	struct device_id d;

	memcpy(d.b, k->b + k->len - sizeof(d.b), sizeof(d.b));
	return d;
}

/* ---- rows ---- */

bool alert_rows_author(struct view *v, const struct device_id *d, struct alert_author *ret)
{
	const struct rkey k = key_of(ROW_AUTHOR, d);
	struct bytes value;

	*ret = (struct alert_author){.device = *d, .first = 1};
	if (!rows_peek(v, &k, &value))
		return false;
	struct fields f = {.r = rd_of(value)};

	author_fields(&f, ret);
	return is_read(v, &f);
}

bool alert_rows_next_author(struct view *v, const struct device_id *after, struct alert_author *ret)
{
	const struct rkey from = key_of(ROW_AUTHOR, after);
	struct rkey found;

	if (!rows_next(v, &from, key_of(ROW_AUTHOR, NULL).len, true, &found, NULL))
		return false;
	const struct device_id d = device_at_end(&found);

	return alert_rows_author(v, &d, ret);
}

void alert_rows_put_author(struct view *v, const struct alert_author *a)
{
	const struct rkey k = key_of(ROW_AUTHOR, &a->device);
	struct alert_author copy = *a;

	author_fields(&(struct fields){.w = rows_begin(v, &k)}, &copy);
	rows_end(v);
}

bool alert_rows_entry(struct view *v, const struct device_id *d, uint64_t from,
		      struct alert_entry *ret)
{
	auto_wr value = {0};

	if (!seek(v, ROW_ENTRY, d, &from, &value))
		return false;
	struct fields f = {.r = rd_of(wr_view(&value))};

	*ret = (struct alert_entry){.position = from};
	entry_fields(&f, ret);
	f.r.bad |= ret->kind < ALERT_REMOVED || ret->kind > ALERT_MOVED;
	return is_read(v, &f);
}

void alert_rows_put_entry(struct view *v, const struct device_id *d, const struct alert_entry *e,
			  bool counted)
{
	const struct rkey k = numbered_key(ROW_ENTRY, d, e->position);
	const struct rkey index = latest_key(e->inode, d);
	struct alert_entry copy = *e;

	entry_fields(&(struct fields){.w = rows_begin(v, &k)}, &copy);
	rows_end(v);
	latest_fields(&(struct fields){.w = rows_begin(v, &index)},
		      &(struct alert_latest){e->position, counted});
	rows_end(v);
}

void alert_rows_delete_entry(struct view *v, const struct device_id *d, const struct alert_entry *e)
{
	const struct rkey k = numbered_key(ROW_ENTRY, d, e->position);
	const struct rkey index = latest_key(e->inode, d);
	struct alert_latest latest;

	if (alert_rows_latest(v, d, e->inode, &latest) && latest.position == e->position)
		rows_del(v, &index);
	rows_del(v, &k);
}

bool alert_rows_latest(struct view *v, const struct device_id *d, struct inode_id inode,
		       struct alert_latest *ret)
{
	const struct rkey k = latest_key(inode, d);
	struct bytes value;

	*ret = (struct alert_latest){0};
	if (!rows_peek(v, &k, &value))
		return false;
	struct fields f = {.r = rd_of(value)};

	latest_fields(&f, ret);
	return is_read(v, &f);
}

static bool read_change(struct view *v, enum alert_row row, const struct device_id *d,
			uint64_t position, struct alert_change *ret)
{
	auto_wr value = {0};
	uint64_t n = ~position;

	if (!seek(v, row, d, &n, &value))
		return false;
	struct fields f = {.r = rd_of(wr_view(&value))};

	*ret = (struct alert_change){.first = ~n};
	change_fields(&f, ret);
	return is_read(v, &f);
}

bool alert_rows_change(struct view *v, const struct device_id *d, uint64_t position,
		       struct alert_change *ret)
{
	return read_change(v, ROW_CHANGE, d, position, ret);
}

void alert_rows_put_change(struct view *v, const struct device_id *d, const struct alert_change *c)
{
	const struct rkey k = numbered_key(ROW_CHANGE, d, ~c->first);
	struct alert_change copy = *c;

	change_fields(&(struct fields){.w = rows_begin(v, &k)}, &copy);
	rows_end(v);
}

void alert_rows_delete_change(struct view *v, const struct device_id *d,
			      const struct alert_change *c)
{
	const struct rkey k = numbered_key(ROW_CHANGE, d, ~c->first);

	rows_del(v, &k);
}

bool alert_rows_accident(struct view *v, const struct device_id *d, uint64_t position,
			 struct alert_change *ret)
{
	return read_change(v, ROW_ACCIDENT, d, position, ret);
}

void alert_rows_put_accident(struct view *v, const struct device_id *d,
			     const struct alert_change *c)
{
	const struct rkey k = numbered_key(ROW_ACCIDENT, d, ~c->first);
	struct alert_change copy = *c;

	if (!c->files) {
		rows_del(v, &k);
		return;
	}
	change_fields(&(struct fields){.w = rows_begin(v, &k)}, &copy);
	rows_end(v);
}

static struct alert_window read_window(struct view *v, enum alert_row row,
				       const struct device_id *d)
{
	const struct rkey k = key_of(row, d);
	struct alert_window w = {0};
	struct bytes value;

	if (rows_peek(v, &k, &value))
		window_fields(&(struct fields){.r = rd_of(value)}, &w);
	return w;
}

static void put_window(struct view *v, enum alert_row row, const struct device_id *d,
		       struct alert_window w)
{
	const struct rkey k = key_of(row, d);

	if (!w.files) {
		rows_del(v, &k);
		return;
	}
	window_fields(&(struct fields){.w = rows_begin(v, &k)}, &w);
	rows_end(v);
}

struct alert_window alert_rows_window(struct view *v, const struct device_id *d)
{
	return read_window(v, ROW_WINDOW, d);
}

void alert_rows_put_window(struct view *v, const struct device_id *d, struct alert_window w)
{
	put_window(v, ROW_WINDOW, d, w);
}

struct alert_window alert_rows_burst(struct view *v, const struct device_id *d)
{
	return read_window(v, ROW_BURST, d);
}

void alert_rows_put_burst(struct view *v, const struct device_id *d, struct alert_window w)
{
	put_window(v, ROW_BURST, d, w);
}

/* ---- protection ---- */

static bool is_in_alert(struct view *v, const struct device_id *d, uint64_t position)
{
	struct alert_author a;
	struct alert_change c;

	return alert_rows_change(v, d, position, &c) && position <= c.last &&
	       alert_rows_author(v, d, &a) && alert_rows_is_undecided(&a, &c);
}

bool alert_rows_protects(struct view *v, struct inode_id inode, struct stamp ended)
{
	const struct alert_rules *rules = v->alert_rules;
	struct walk w = {.prefix = latest_key(inode, NULL)};
	struct alert_latest latest;
	struct device_id d;

	if (!rules)
		return false;
	if (ended.inc && rules->device(rules->arg, ended.inc, &d) && is_in_alert(v, &d, ended.t))
		return true;
	while (rows_each(v, &w, NULL)) {
		d = device_at_end(&w.at);
		if (alert_rows_latest(v, &d, inode, &latest) && is_in_alert(v, &d, latest.position))
			return true;
	}
	return v->bad; /* keep it if the rows cannot be read */
}

bool alert_rows_may_protect(struct view *v, struct inode_id inode, int64_t now_ms,
			    uint64_t window_ms)
{
	struct walk w = {.prefix = latest_key(inode, NULL)};
	struct alert_latest latest;
	struct alert_author a;

	while (v->alert_rules && rows_each(v, &w, NULL)) {
		const struct device_id d = device_at_end(&w.at);

		if (alert_rows_latest(v, &d, inode, &latest) && alert_rows_author(v, &d, &a) &&
		    author_clock_within(a.clock.local_ms - AUTHOR_CLOCK_SLACK_MS, now_ms,
					window_ms + 2 * AUTHOR_CLOCK_SLACK_MS) &&
		    !a.growing && latest.position >= a.first &&
		    a.files > v->alert_rules->files / 10)
			return true;
	}
	return v->bad;
}
