// SPDX-License-Identifier: MIT
/*
 * outbox.c - own records on their way into bundles: see outbox.h
 *
 * On the path of a local change: tree/local emits records here; each gets its dot, clock and
 * vector, goes into the view at once, and into the journal when the operation's group ends.
 */
#include "base/map.h"
#include "base/room.h"
#include "codec/hlc.h"
#include "codec/save_mark.h"
#include "replica/db/schema.h"
#include "replica/oplog/log_base.h"
#include "replica/oplog/log_ended.h"
#include "replica/oplog/outbox_impl.h"

struct outbox *outbox_new(struct kv *kv, struct view *view, struct log *log,
			  const struct outbox_hooks *hooks)
{
	struct outbox *o = calloc(1, sizeof(*o));

	if (!o)
		return NULL;
	o->kv = kv;
	o->view = view;
	o->log = log;
	o->hooks = *hooks;
	o->next_op = 1;
	o->stirred = true;
	return o;
}

static void item_fini(struct item *i)
{
	vector_unref(i->vec);
	free(i->at);
}

void outbox_end_pass(struct outbox *o)
{
	map_free(o->waiting);
	o->waiting = NULL;
	o->passed = 0;
}

void outbox_free(struct outbox *o)
{
	if (!o)
		return;
	for (uint32_t k = 0; k < o->count; k++)
		item_fini(&o->items[k]);
	outbox_end_pass(o);
	vector_unref(o->bundle_vec);
	vector_unref(o->adjusted_vec);
	wr_fini(&o->gathered);
	free(o->items);
	free(o);
}

void outbox_take_over(struct outbox *o, struct outbox *from)
{
	const struct outbox old = *o;

	assert(!o->busy && !o->step && from->applied == from->count);
	o->items = from->items;
	o->count = from->count;
	o->room = from->room;
	o->early = from->early;
	o->news += from->news;
	from->items = old.items;
	from->count = old.count;
	from->room = old.room;
	outbox_end_pass(o);
	outbox_stir(o);
}

void outbox_clock(const struct outbox *o, uint64_t *op, uint64_t *t)
{
	*op = o->next_op;
	*t = o->last_t;
}

void outbox_set_clock(struct outbox *o, uint64_t op, uint64_t t)
{
	o->next_op = op;
	o->last_t = t;
}

/* A clock at the top of its range is not followed: there must be room for what is written later. */
void outbox_saw(struct outbox *o, uint64_t t)
{
	if (t < OUTBOX_CLOCK_TOP)
		o->last_t = MAX(o->last_t, t);
}

const struct vector *outbox_begins(struct outbox *o)
{
	log_note_own(o->log, log_seen(o->log));
	return vector_ref(log_seen(o->log));
}

void outbox_begins_again(struct outbox *o, const struct vector *seen)
{
	if (seen)
		log_note_own(o->log, log_ended_bind(o->log, seen));
	else
		log_note_own_now(o->log);
}

static uint64_t next_t(const struct outbox *o, const struct step *s)
{
	uint64_t wall = hlc_from_ms(MAX(s->wall_ms - s->stamp_lag_ms, 0));

	return save_mark_skip(MAX(o->last_t + 1, wall));
}

/* ---- items ---- */

static void item_key(struct step_key *k, const struct item *i)
{
	step_key_init(k, TABLE_OUT);
	step_key_u64(k, i->t);
}

/* A span follows its record, in rows and in the journal, unless it is that of any other record. */
static void span_write(struct wr *w, struct outbox_span span, uint64_t t)
{
	if (span.since >= t && !span.closed)
		return;
	wr_u64(w, span.since);
	wr_u64(w, span.closed);
}

static struct outbox_span span_read(struct rd *r, const struct record *rec)
{
	struct outbox_span span = {rec->t, 0};

	if (rec->kind != REC_CONTENT || !rd_left(r))
		return span;
	span.since = rd_u64(r);
	span.closed = rd_u64(r);
	return span;
}

static enum err item_store(struct outbox *o, const struct item *i)
{
	struct step_key k;
	struct wr w = {0};

	item_key(&k, i);
	wr_u64(&w, i->group);
	vector_encode(&w, i->vec);
	wr_raw(&w, i->at, i->len);
	span_write(&w, i->span, i->t);
	enum err e = w.bad ? fail(ERR_NOMEM) : kv_put(o->kv, step_key_view(&k), wr_view(&w));
	wr_fini(&w);
	return e;
}

static bool concerns(const struct item *i, struct inode_id inode)
{
	return inode_equal(i->inode, inode) || inode_equal(i->origin, inode);
}

/* Make the items that waited for the version at index at wait until it may be published. */
static void tie_to_version(struct outbox *o, uint32_t at)
{
	const struct item *version = &o->items[at];

	while (at-- > 0 && item_position(&o->items[at]) >= version->span.since) {
		struct item *i = &o->items[at];
		if (!concerns(i, version->inode))
			continue;
		i->needs = MAX(i->needs, item_position(version));
		if (i->kind == REC_INODE && inode_equal(i->inode, version->inode))
			return;
	}
}

/* Put an item in its place; takes what it owns, also on error. */
static enum err item_add(struct outbox *o, struct item *take, bool store)
{
	struct item *p = room_for_one(o->items, o->count, &o->room, sizeof(*p));
	if (!p) {
		item_fini(take);
		return fail(ERR_NOMEM);
	}
	o->items = p;
	uint32_t at = o->count;
	while (at > 0 && item_position(&o->items[at - 1]) > item_position(take))
		at--;
	if (at < o->passed)
		outbox_end_pass(o); /* I4 */
	memmove(o->items + at + 1, o->items + at, (o->count - at) * sizeof(*o->items));
	o->items[at] = *take;
	o->count++;
	o->applied = MIN(o->applied, at);
	o->early += take->span.closed != 0;
	tie_to_version(o, at);
	outbox_stir(o);
	return store ? item_store(o, take) : ERR_OK;
}

static struct inode_id origin_of(const struct record *r)
{
	return r->kind == REC_INODE && r->ino.has_origin ? r->ino.origin_inode
							 : (struct inode_id){0, 0};
}

static struct inode_id parent_of(const struct record *r)
{
	return r->kind == REC_LINK && r->link.has_place ? r->link.place.parent
							: (struct inode_id){0, 0};
}

/* Complete an item whose group, own_seq and span are set. */
static enum err item_fill(struct item *i, const struct record *r)
{
	struct wr w = {0};
	size_t len;

	record_encode(&w, r);
	if (w.bad) {
		wr_fini(&w);
		return fail(ERR_NOMEM);
	}
	i->dot = r->dot;
	i->t = r->t;
	i->kind = r->kind;
	i->inode = r->inode;
	i->origin = origin_of(r);
	i->parent = parent_of(r);
	i->vec = vector_ref(r->vec);
	i->at = wr_take(&w, &len);
	i->len = (uint32_t)len;
	return ERR_OK;
}

enum err outbox_item_drop(struct outbox *o, struct item *i)
{
	struct step_key key;

	o->early -= i->span.closed != 0;
	item_key(&key, i);
	enum err e = kv_del(o->kv, step_key_view(&key));
	item_fini(i);
	return e;
}

/* ---- emitting ---- */

static void emit_next(void *arg, struct dot *dot, uint64_t *t)
{
	struct outbox *o = arg;

	*dot = (struct dot){log_life(o->log), o->next_op};
	*t = next_t(o, o->step);
}

/* The last bundle of this device's current log. */
static uint64_t own_seq(const struct outbox *o)
{
	const struct log_inc *i = log_find(o->log, log_current(o->log));

	return i ? i->seq : 0;
}

void outbox_make_private(struct outbox *o)
{
	o->is_private = true;
}

/* A compacted journal may have records about a file whose earlier ones were dropped. */
static enum err apply_private(struct outbox *o, struct record *r)
{
	r->in = (struct where){log_current(o->log), 0};
	r->vec = log_seen(o->log);
	const enum err e = view_apply(o->view, r);

	return e == ERR_MALFORMED && o->replaying ? ERR_OK : e;
}

/* A record that is older than a load may have seen bundles that the load has dropped.  A bundle
 * that named those could never be applied. */
static enum err limit_to_held(struct outbox *o, struct record *r)
{
	const struct vector *held = log_held(o->log);

	if (!log_base_number(o->log) || log_fork_pending(o->log) || vector_covers(held, r->vec))
		return ERR_OK;
	const struct vector *limited = vector_meet(r->vec, held);

	if (!limited)
		return fail(ERR_NOMEM);
	vector_unref(o->adjusted_vec);
	r->vec = o->adjusted_vec = limited;
	return ERR_OK;
}

static bool is_pending(void *outbox, struct dot dot)
{
	return outbox_has(outbox, dot);
}

/* The members skip a record that refers to something that its vector has not seen. */
static enum err cover_references(struct outbox *o, struct record *r)
{
	if (!log_base_number(o->log) || log_fork_pending(o->log) ||
	    vector_covers(r->vec, log_base_cut(o->log)))
		return ERR_OK;
	const struct vector *covering = log_dots_cover(o->log, r, is_pending, o);

	if (!covering)
		return fail(ERR_NOMEM);
	vector_unref(o->adjusted_vec);
	r->vec = o->adjusted_vec = covering;
	return ERR_OK;
}

bool outbox_misses_creation(struct outbox *o, const struct vector *vec, struct inode_id inode)
{
	const struct record r = {.kind = REC_CONTENT, .inode = inode, .vec = vec};

	if (log_fork_pending(o->log))
		return false;
	const struct vector *covering = log_dots_cover(o->log, &r, is_pending, o);
	const bool misses = !covering || !vector_covers(vec, covering);

	vector_unref(covering);
	return misses;
}

/* Apply a record, unless its incarnation has ended.  A fork may change its ids. */
static enum err apply(struct outbox *o, struct record *r)
{
	r->in = (struct where){log_current(o->log), 0};
	enum err e = log_fork_own(o->log, r);
	if (!e)
		e = limit_to_held(o, r);
	if (!e)
		e = cover_references(o, r);
	if (e)
		return e;
	if (log_shows_own(o->log))
		e = view_apply(o->view, r);
	if (e != ERR_MALFORMED)
		return e;
	/* It was made when the tree had been rebuilt, as it will be. */
	if (o->replaying && (log_unapplied(o->log) > 0 || log_stray(o->log))) {
		log_unsettle(o->log);
		return ERR_OK;
	}
	/* What it refers to may be gone: from a checkpoint that was loaded since, or because the
	 * end of its incarnation is not accepted.  It goes out all the same. */
	return (o->replaying && log_base_number(o->log)) || log_own_limited(o->log) ? ERR_OK : e;
}

static enum err put_out(struct outbox *o, struct record *r, uint64_t group, uint64_t seq,
			struct outbox_span span)
{
	struct item i = {
		.group = group, .own_seq = seq, .span = span, .is_staged = log_rebuilding(o->log)};

	if (o->is_private)
		return apply_private(o, r);
	enum err e = i.is_staged ? ERR_OK : apply(o, r);

	if (e)
		return e;
	if (!i.is_staged) /* a rebuild knows what is under way, and all else is in bundles */
		log_note_own(o->log, r->vec);
	e = item_fill(&i, r);
	return e ? e : item_add(o, &i, true);
}

static enum err apply_item(struct outbox *o, uint32_t at, struct record_arena *arena)
{
	struct item *staged = &o->items[at];
	struct item applied = {
		.group = staged->group, .own_seq = staged->own_seq, .span = staged->span};
	struct rd encoded = rd_of((struct bytes){staged->at, staged->len});
	struct record r;
	enum err e = record_decode(&encoded, arena, &r);

	r.vec = staged->vec;
	if (!e)
		e = apply(o, &r);
	if (!e)
		e = item_fill(&applied, &r);
	if (e)
		return e;
	item_fini(staged);
	*staged = applied;
	tie_to_version(o, at);
	outbox_stir(o);
	return item_store(o, &applied);
}

enum err outbox_apply_staged(struct outbox *o)
{
	if (o->applied == o->count)
		return ERR_OK;
	const uint64_t work_limit = view_work(o->view) + VIEW_WORK_MS;
	struct record_arena *arena = record_arena_new();
	enum err e = arena ? ERR_OK : fail(ERR_NOMEM);

	o->replaying = true;
	for (uint32_t left = OUTBOX_CUT_RECORDS; !e && o->applied < o->count; o->applied++) {
		if (!o->items[o->applied].is_staged)
			continue;
		if (!left-- || view_work(o->view) > work_limit)
			break;
		e = apply_item(o, o->applied, arena);
	}
	o->replaying = false;
	record_arena_free(arena);
	if (e)
		return e == ERR_MALFORMED ? fail(ERR_DAMAGED) : e;
	return o->applied < o->count ? ERR_AGAIN : ERR_OK;
}

static enum err emit(void *arg, struct record *r)
{
	struct outbox *o = arg;
	struct step *s = o->step;

	assert(s && log_life(o->log));
	emit_next(o, &r->dot, &r->t);
	o->next_op++;
	o->last_t = r->t;
	r->wall_ms = s->wall_ms;
	r->vec = log_seen(o->log);
	if (!o->in_group)
		o->group = r->t;
	o->in_group++;
	record_encode(&o->gathered, r);
	return put_out(o, r, o->group, own_seq(o), (struct outbox_span){r->t, 0});
}

struct emitter outbox_emitter(struct outbox *o)
{
	return (struct emitter){.arg = o, .next = emit_next, .emit = emit};
}

void outbox_begin(struct outbox *o, struct step *s)
{
	assert(!o->step);
	o->step = s;
	o->in_group = 0;
	wr_reset(&o->gathered);
}

enum err outbox_end(struct outbox *o)
{
	struct step *s = o->step;
	size_t mark;

	o->step = NULL;
	if (o->gathered.bad)
		return fail(ERR_NOMEM);
	if (o->in_group) {
		struct wr *w = step_entry(s, J_RECORDS, &mark);
		vector_encode(w, log_seen(o->log));
		wr_u32(w, o->in_group);
		wr_bytes(w, wr_view(&o->gathered));
		step_entry_end(s, mark);
	}
	return step_sound(s);
}

static void reserve(struct outbox *o, struct step *s, const struct vector *take,
		    struct reserved *ret)
{
	assert(log_life(o->log));
	ret->dot = (struct dot){log_life(o->log), o->next_op++};
	ret->t = o->last_t = next_t(o, s);
	ret->wall_ms = s->wall_ms;
	ret->vec = take;
	log_note_own(o->log, ret->vec);
	ret->own_seq = own_seq(o);
}

void outbox_reserve(struct outbox *o, struct step *s, struct reserved *ret)
{
	reserve(o, s, vector_ref(log_seen(o->log)), ret);
}

enum err outbox_reserve_earlier(struct outbox *o, struct step *s, const struct vector *vec,
				struct reserved *ret)
{
	const struct vector *accepted;
	const enum err e = log_accepted_part(o->log, log_ended_bind(o->log, vec), &accepted);

	if (!e)
		reserve(o, s, accepted, ret);
	return e;
}

enum err outbox_seen(const struct outbox *o, const struct vector **ret)
{
	return log_accepted_part(o->log, log_seen(o->log), ret);
}

bool outbox_is_own(void *outbox, uint64_t life)
{
	const struct outbox *o = outbox;

	return log_home(o->log, life) == log_current(o->log);
}

bool outbox_is_foreign(void *outbox, uint64_t life)
{
	const struct outbox *o = outbox;
	struct device_id self;

	return log_device(o->log, log_current(o->log), &self) && !log_is_own(o->log, life, &self);
}

bool outbox_is_limited(const struct outbox *o)
{
	return log_own_limited(o->log);
}

bool outbox_has_unapplied(const struct outbox *o)
{
	return log_unapplied(o->log) > 0;
}

enum err outbox_reserve_again(struct outbox *o, struct reserved *at)
{
	const struct log_inc *i = log_find(o->log, log_home(o->log, at->dot.inc));

	if (at->dot.inc == log_life(o->log))
		return ERR_OK;
	/* A restored store has not seen the bundles that it got back after it had left that log. */
	const uint64_t seen =
		i ? MIN(i->applied, log_followed(o->log, log_current(o->log), i->inc)) : 0;

	if (seen) {
		struct vector *vec = vector_with(at->vec, i->inc, seen);
		if (!vec)
			return fail(ERR_NOMEM);
		vector_unref(at->vec);
		at->vec = vec;
	}
	at->dot = (struct dot){log_life(o->log), o->next_op++};
	at->own_seq = own_seq(o);
	return ERR_OK;
}

bool outbox_name_after(const struct outbox *o, struct inode_id file, uint64_t t,
		       const struct vector **ret)
{
	const struct item *first = NULL;

	for (uint32_t k = o->count; k-- > 0 && item_position(&o->items[k]) > t;)
		if (inode_equal(o->items[k].inode, file) && !inode_none(o->items[k].parent))
			first = &o->items[k];
	if (first)
		*ret = first->vec;
	return first;
}

/* Return whether a version of inode with the clock t may go ahead of all items after the clock
 * closed.  It may pass changes of names and attributes, but not a record that it could refer to. */
static bool may_go_early(const struct outbox *o, struct inode_id inode, uint64_t t, uint64_t closed)
{
	for (uint32_t k = o->count; k-- > 0 && item_position(&o->items[k]) > closed;) {
		const struct item *i = &o->items[k];
		if (i->t < t && concerns(i, inode) && i->kind != REC_LINK && i->kind != REC_ATTR &&
		    i->kind != REC_DISCARD)
			return false;
	}
	return true;
}

enum err outbox_emit_at(struct outbox *o, struct step *s, const struct reserved *at,
			struct record *r)
{
	struct outbox_span span =
		r->kind == REC_CONTENT ? at->span : (struct outbox_span){at->t, 0};
	size_t mark;

	assert(!o->step);
	if (span.closed && !may_go_early(o, r->inode, at->t, span.closed))
		span.closed = 0;
	/* A pass under way does not look again at the items that waited for this version. */
	o->limit = MIN(o->limit, span.closed ? span.closed : at->t);
	r->dot = at->dot;
	r->t = at->t;
	r->wall_ms = at->wall_ms;
	r->vec = at->vec;
	struct wr *w = step_entry(s, J_RECORDS, &mark);
	if (w) {
		vector_encode(w, r->vec);
		wr_u32(w, 1);
		record_encode(w, r);
		span_write(w, span, r->t);
		step_entry_end(s, mark);
	}
	return put_out(o, r, r->t, at->own_seq, span);
}

enum err outbox_replay(struct outbox *o, struct bytes body)
{
	struct rd r = rd_of(body);
	struct vector *vec;
	uint64_t group = 0;
	enum err e = vector_decode(&r, &vec);

	if (e)
		return fail(ERR_DAMAGED);
	uint32_t count = rd_u32(&r);
	struct record_arena *arena = record_arena_new();
	if (!arena)
		e = fail(ERR_NOMEM);
	o->replaying = true;
	for (uint32_t k = 0; k < count && !e; k++) {
		struct record rec;
		e = record_decode(&r, arena, &rec);
		if (e)
			break;
		rec.vec = vec;
		group = group ? group : rec.t;
		/* One whose dot was given earlier, for a version, is older than bundles since. */
		bool next = rec.dot.inc == log_life(o->log) && rec.dot.op >= o->next_op;
		if (rec.dot.inc == log_life(o->log))
			o->next_op = MAX(o->next_op, rec.dot.op + 1);
		o->last_t = MAX(o->last_t, rec.t);
		const uint64_t seq = next ? own_seq(o) : 0;
		const struct outbox_span span =
			count == 1 ? span_read(&r, &rec) : (struct outbox_span){rec.t, 0};
		e = put_out(o, &rec, group, seq, span);
	}
	o->replaying = false;
	record_arena_free(arena);
	vector_unref(vec);
	return e == ERR_MALFORMED || (!e && !rd_done(&r)) ? fail(ERR_DAMAGED) : e;
}

enum err outbox_snapshot(struct outbox *o, struct step *s, size_t max_bytes)
{
	for (uint32_t k = 0, end; k < o->count; k = end) {
		const struct item *first = &o->items[k];
		size_t mark;

		for (end = k + 1; end < o->count && o->items[end].group == first->group;)
			end++;
		struct wr *w = step_entry(s, J_RECORDS, &mark);
		vector_encode(w, first->vec);
		wr_u32(w, end - k);
		for (uint32_t i = k; i < end; i++) {
			if (log_applied_dot(o->log, o->items[i].dot))
				return ERR_AGAIN;
			wr_raw(w, o->items[i].at, o->items[i].len);
		}
		if (end - k == 1)
			span_write(w, first->span, first->t);
		step_entry_end(s, mark);
		if (w->len > max_bytes)
			return ERR_TOOBIG;
	}
	return ERR_OK;
}

/* ---- asked ---- */

void outbox_stir(struct outbox *o)
{
	o->stirred = o->outdated = true;
	o->news++;
}

enum err outbox_bound(const struct outbox *o, const struct vector *oldest, struct vector **acked)
{
	const struct vector *last = oldest;

	for (const struct item *i = o->items; i && i < o->items + o->count; last = i++->vec) {
		if (i->vec == last || vector_covers(i->vec, oldest))
			continue;
		const uint64_t own = log_home(o->log, i->dot.inc);
		struct vector *floor = vector_with(i->vec, own, vector_get(*acked, own));
		struct vector *less = floor ? vector_meet(*acked, floor) : NULL;

		vector_unref(floor);
		if (!less)
			return fail(ERR_NOMEM);
		vector_unref(*acked);
		*acked = less;
	}
	return ERR_OK;
}

void outbox_held(const struct outbox *o, struct oldest *ret)
{
	*ret = (struct oldest){.t = UINT64_MAX};
	for (uint32_t k = 0; k < o->count && item_position(&o->items[k]) < ret->t; k++) { /* I1 */
		const struct item *i = &o->items[k];
		if (i->t < ret->t)
			*ret = (struct oldest){i->t, i->vec, i->dot.inc, i->own_seq};
	}
}

bool outbox_has(const struct outbox *o, struct dot dot)
{
	for (uint32_t k = 0; k < o->count; k++)
		if (dot_compare(o->items[k].dot, dot) == 0)
			return true;
	return false;
}

uint32_t outbox_count(const struct outbox *o)
{
	return o->count;
}

bool outbox_concerns(const struct outbox *o, struct inode_id inode)
{
	for (uint32_t k = 0; k < o->count; k++)
		if (inode_equal(o->items[k].inode, inode))
			return true;
	return false;
}

struct inode_id outbox_record_at(const struct outbox *o, uint32_t k, uint64_t *ret_t)
{
	assert(k < o->count);
	*ret_t = o->items[k].t;
	return o->items[k].inode;
}

bool outbox_busy(const struct outbox *o)
{
	return o->busy;
}

/* ---- after a start ---- */

static enum err load_item(void *arg, struct bytes key, struct bytes value)
{
	struct outbox *o = arg;
	struct rd rk = {.at = key.at + 1, .end = key.at + key.len};
	struct rd r = rd_of(value);
	struct item i = {0};
	struct vector *vec;

	i.t = rd_be64(&rk);
	i.group = rd_u64(&r);
	enum err e = vector_decode(&r, &vec);
	if (e)
		return e == ERR_NOMEM ? e : fail(ERR_DAMAGED);
	struct record_arena *arena = record_arena_new();
	struct rd copy = r;
	struct record rec;
	e = arena ? record_decode(&copy, arena, &rec) : fail(ERR_NOMEM);
	const size_t len = rd_left(&r) - rd_left(&copy);
	if (!e)
		i.span = span_read(&copy, &rec);
	if (e == ERR_MALFORMED || (!e && !rd_done(&copy)))
		e = fail(ERR_DAMAGED);
	if (!e) {
		i.kind = rec.kind;
		i.dot = rec.dot;
		i.inode = rec.inode;
		i.origin = origin_of(&rec);
		i.parent = parent_of(&rec);
	}
	record_arena_free(arena);
	i.vec = vec;
	log_note_own(o->log, vec);
	i.at = malloc(len ? len : 1);
	i.len = (uint32_t)len;
	if (e || !i.at) {
		item_fini(&i);
		return e ? e : fail(ERR_NOMEM);
	}
	memcpy(i.at, r.at, len);
	return item_add(o, &i, false);
}

enum err outbox_load(struct outbox *o)
{
	static const uint8_t rows[] = {TABLE_OUT};

	return kv_each(o->kv, BYTES_OF(rows), load_item, o);
}
