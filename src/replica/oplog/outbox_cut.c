// SPDX-License-Identifier: MIT
/*
 * outbox_cut.c - own records go into bundles: which of them, and when
 *
 * Part of outbox.c (outbox_impl.h).  A look goes through the items in order and takes the first run
 * of groups that may go and had seen the same; what waits for contents to be sealed holds back all
 * that concerns the same inodes.  Where thousands wait, the next look goes on behind them, so that
 * a pass over all costs what is there once, and no step much.  A pass ends at the barrier.  Its
 * limit never rises, because it does not look again at the items that it has passed.
 *
 * A bundle costs a signature and a flush of the journal, which is more than most operations cost.
 * Bundles that are not full therefore have a budget (base/batching.h).
 */
#include "base/map.h"
#include "replica/oplog/log_base.h"
#include "replica/oplog/log_ended.h"
#include "replica/oplog/outbox_impl.h"
#include "replica/tree/history/history.h"

/* Between two passes, for each item that waits: what some looks at it take. */
#define PAUSE_USEC 4
#define TOGETHER_BYTES_MAX (2u << 20) /* of a bundle that grows to keep versions together */
#define CHAIN_MAX 8 /* see last_position() */

/* A set of inodes.  The value is not empty if the record that creates the inode waits. */
static struct bytes inode_key(const struct inode_id *i, uint64_t key[2])
{
	key[0] = i->inc;
	key[1] = i->op;
	return (struct bytes){(const uint8_t *)key, 16};
}

static bool in_set(const struct map *set, const struct inode_id *i)
{
	uint64_t key[2];
	struct bytes value;

	return map_get(set, inode_key(i, key), &value);
}

static bool is_unborn(const struct map *set, const struct inode_id *i)
{
	uint64_t key[2];
	struct bytes value;

	return map_get(set, inode_key(i, key), &value) && value.len;
}

static enum err add_to_set(struct map *set, const struct inode_id *i, bool creates)
{
	uint64_t key[2];

	if (!creates && in_set(set, i))
		return ERR_OK;
	return map_put(set, inode_key(i, key), (struct bytes){(const uint8_t *)"", creates});
}

/* The end of the group that begins at item k. */
static uint32_t group_end(const struct outbox *o, uint32_t k)
{
	uint32_t end = k + 1;

	while (end < o->count && o->items[end].group == o->items[k].group)
		end++;
	return end;
}

/* How many of a group's records go into one bundle.  Of too many the first go ahead: they are pins,
 * which change nothing that is shown, or as many directories that were one. */
static uint32_t first_part(uint32_t records)
{
	return (records - 1) % (BUNDLE_RECORDS_STEP - OUTBOX_CUT_RECORDS) + 1;
}

/* Count the items from k on that share a vector.  After a load, a group may have several. */
static uint32_t with_same_vector(const struct outbox *o, uint32_t k, uint32_t count)
{
	uint32_t same = 1;

	while (same < count && vector_equal(o->items[k].vec, o->items[k + same].vec))
		same++;
	return same;
}

static bool waits(struct outbox *o, const struct map *set, const struct inode_id *i, uint64_t t)
{
	return !inode_none(*i) && (in_set(set, i) || o->hooks.unsealed(o->hooks.arg, *i, t));
}

/* Whether the group [k, end) must wait; then its inodes hold back what follows.  A promoted copy is
 * as much about the inode whose version it was: gone ahead of that version, it would take away
 * nothing, and the copy would stand there twice. */
static enum err held_back(struct outbox *o, struct map *set, uint32_t k, uint32_t end, bool *ret)
{
	bool held = false;

	for (uint32_t i = k; i < end && !held; i++)
		held = o->items[i].needs > o->limit || is_unborn(set, &o->items[i].parent) ||
		       waits(o, set, &o->items[i].inode, o->items[k].t) ||
		       waits(o, set, &o->items[i].origin, o->items[k].t);
	*ret = held;
	for (uint32_t i = k; i < end && held; i++) {
		enum err e = add_to_set(set, &o->items[i].inode, o->items[i].kind == REC_INODE);
		if (!e && !inode_none(o->items[i].origin))
			e = add_to_set(set, &o->items[i].origin, false);
		if (e)
			return e;
	}
	return ERR_OK;
}

/* Lower a limit until it excludes the early versions that were committed after it. */
static uint64_t before_early(const struct outbox *o, uint64_t limit)
{
	for (uint32_t k = o->passed; o->early && k < o->count; k++) {
		const struct item *i = &o->items[k];
		if (item_position(i) > limit)
			break;
		if (i->t > limit)
			return item_position(i) - 1;
	}
	return limit;
}

/*
 * Return the last position that may be published.  A version that goes early can contain writes
 * from after its position.  The files that were closed before those writes must be ready too, and
 * the same holds for them.  Busy files can extend that chain for ever, so a long one is broken.
 */
static uint64_t last_position(const struct outbox *o)
{
	uint64_t limit = o->barrier;

	if (!limit)
		return UINT64_MAX;
	for (unsigned links = 0; links < CHAIN_MAX; links++) {
		const uint64_t lower = before_early(o, limit);

		if (lower == limit)
			return limit;
		limit = lower;
	}
	return before_early(o, o->barrier);
}

/* Mark the items of the next bundle: groups in order that may go and had seen the same.  *more: the
 * look has ended at its bound, or in a group. */
static enum err choose(struct outbox *o, uint32_t *count, size_t *bytes, bool *more)
{
	const uint32_t bound = o->passed + OUTBOX_LOOK;
	const struct vector *vec = NULL;
	uint64_t latest = 0; /* the highest clock in the bundle */
	uint32_t k = o->passed;

	if (!o->waiting) {
		o->waiting = map_new();
		o->outdated = false;
		o->limit = UINT64_MAX;
	}
	o->limit = MIN(o->limit, last_position(o));
	enum err e = o->waiting ? ERR_OK : fail(ERR_NOMEM);
	*count = 0;
	*bytes = 0;
	o->is_split = false;
	for (uint32_t end; k < o->count && k < bound && !e; k = end) {
		bool held;
		if (item_position(&o->items[k]) > o->limit)
			break;
		end = group_end(o, k);
		e = held_back(o, o->waiting, k, end, &held);
		if (held && !*count)
			o->passed = end;
		if (e || held)
			continue;
		o->is_split = *count && !vector_equal(vec, o->items[k].vec);
		if (o->is_split)
			break;
		vec = o->items[k].vec;
		const uint32_t part = with_same_vector(o, k, first_part(end - k));
		if (*count + part > BUNDLE_RECORDS_STEP)
			break;
		for (uint32_t i = k; i < k + part; i++) {
			latest = MAX(latest, o->items[i].t);
			o->items[i].taken = true;
			*bytes += o->items[i].len;
		}
		*count += part;
		*more = part < end - k;
		if (*more)
			return ERR_OK;
		/* An early version goes together with all that precedes its clock. */
		if (end < o->count && item_position(&o->items[end]) < latest
			    ? *bytes >= TOGETHER_BYTES_MAX
			    : *bytes >= OUTBOX_CUT_BYTES || *count >= OUTBOX_CUT_RECORDS)
			break;
	}
	*more = k >= bound && k < o->count;
	return e;
}

/* Return true if the group at item k creates a file without a name, and does nothing else. */
static bool creates_unnamed(const struct outbox *o, uint32_t k)
{
	const struct item *first = &o->items[k];

	if (first->kind != REC_INODE || !inode_none(first->origin))
		return false;
	const struct item *last = &o->items[group_end(o, k) - 1];

	for (const struct item *i = first; i <= last; i++)
		if (!inode_equal(i->inode, first->inode) || !inode_none(i->parent))
			return false;
	return last->kind == REC_LINK;
}

static bool is_alone_in_group(const struct outbox *o, uint32_t k)
{
	return o->items[k - 1].group != o->items[k].group && group_end(o, k) == k + 1;
}

/* Find the item that gives the unnamed file of item k its first name.  Returns NULL if there is
 * none, or if more than changes of attributes come before it. */
static const struct item *find_first_name(const struct outbox *o, uint32_t k)
{
	const struct inode_id file = o->items[k].inode;

	for (uint32_t next = group_end(o, k); next < MIN(o->count, k + OUTBOX_LOOK); next++) {
		const struct item *i = &o->items[next];

		if (!inode_equal(i->inode, file) && !inode_equal(i->origin, file))
			continue;
		if (i->kind == REC_LINK && !inode_none(i->parent))
			return i;
		if (i->kind != REC_ATTR || !is_alone_in_group(o, next))
			return NULL;
	}
	return NULL;
}

/* Count the chosen items that concern the first item's inode. */
static uint32_t count_taken(const struct item *first, const struct item *end)
{
	uint32_t count = 0;

	for (const struct item *i = first; i < end; i++)
		count += i->taken && inode_equal(i->inode, first->inode);
	return count;
}

/*
 * Take the creations of unnamed files out of the chosen bundle if their first names are not in it.
 * Such files come from O_TMPFILE, and from each rename of an ignored file such as git's index.lock.
 * A name in a later bundle looks like the revival of a deleted file, for which the members that
 * have a checkpoint rebuild their trees (log_base.c).  No other file depends on these records.
 *
 * Half of the bundle stays, so that a long run of creations is still published.  Returns the new
 * number of items.
 */
static uint32_t postpone_unnamed(struct outbox *o, uint32_t chosen)
{
	uint32_t count = chosen;

	for (uint32_t k = o->passed, kept = 0; kept < count; kept += o->items[k++].taken) {
		struct item *creation = &o->items[k];
		const struct item *name =
			creation->taken && creates_unnamed(o, k) ? find_first_name(o, k) : NULL;

		if (!name || name->taken)
			continue;
		if (!vector_equal(name->vec, creation->vec)) /* They can never share a bundle. */
			continue;
		const uint32_t left = count - count_taken(creation, name);

		if (left < (chosen + 1) / 2)
			continue;
		for (struct item *i = creation; i < name; i++)
			i->taken &= !inode_equal(i->inode, creation->inode);
		count = left;
	}
	return count;
}

/* The bundle under way comes to nothing. */
static void release(struct outbox *o)
{
	for (uint32_t k = o->passed; k < o->count; k++)
		o->items[k].taken = false;
	outbox_end_pass(o);
}

/* The entries of vec that differ from those of prev; LOG_DELTA_GONE for what prev alone has.  Never
 * vec itself: what an action holds is freed without the lock under which references are counted. */
static struct vector *delta_new(const struct vector *prev, const struct vector *vec)
{
	struct vector *d = vector_new(vec ? vec->at : NULL, vec ? vec->count : 0);

	for (uint32_t k = 0; d && prev && k < prev->count; k++) {
		uint64_t inc = prev->at[k].inc, seq = vector_get(d, inc); /* d is not bound */
		if (seq && seq != prev->at[k].seq)
			continue;
		struct vector *n = vector_with(d, inc, seq ? 0 : LOG_DELTA_GONE);
		vector_unref(d);
		d = n;
	}
	return d;
}

static enum err start_bundle(struct outbox *o, struct step *s, const struct outbox_policy *p)
{
	const struct log_inc *i = log_find(o->log, log_current(o->log));
	struct action *a = step_act(s, ACT_BUNDLE);
	struct wr body = {0};
	enum err e = ERR_OK;

	if (!a)
		return fail(ERR_NOMEM);
	assert(i);
	struct bundle_head *h = &a->bundle.head;
	h->inc = o->bundle_inc = i->inc;
	for (uint32_t k = 0; k < o->count && !e; k++) {
		if (!o->items[k].taken)
			continue;
		vector_unref(o->bundle_vec);
		o->bundle_vec = vector_ref(o->items[k].vec);
		wr_raw(&body, o->items[k].at, o->items[k].len);
		e = log_tell_life(o->log, h, o->items[k].dot.inc);
	}
	h->folder = p->folder;
	h->device = p->device;
	h->nonce = i->nonce;
	h->seq = i->seq + 1;
	if (i->seq)
		h->prev = i->last;
	else
		h->follows = i->follows;
	h->follows_tag = log_tag(o->log, h->follows);
	h->delta = delta_new(i->vec, o->bundle_vec);
	if (!e)
		e = log_tell_tags(o->log, h);
	h->roster = p->roster;
	h->epoch = p->epoch;
	a->bundle.body = wr_take(&body, &a->bundle.len);
	o->busy = true;
	return e ? e : h->delta && a->bundle.body ? ERR_OK : fail(ERR_NOMEM);
}

void outbox_refill(struct outbox *o)
{
	batching_refill(&o->budget);
}

/* Return whether a bundle that is not full may start now.  If only the budget forbids it, set the
 * time at which to ask again. */
static bool may_send_partial(struct outbox *o, const struct step *s, const struct outbox_policy *p)
{
	if (p->remote_change)
		batching_remote_change(&o->budget, o->next_op != o->batch_op, s->now);
	o->hold_usec = 0;
	if (p->all) {
		outbox_refill(o);
		return true;
	}
	if (!p->listening || p->unacked || !o->count || o->busy)
		return false;
	const uint64_t until = batching_ready_usec(&o->budget);

	if (s->now >= until)
		return true;
	o->hold_usec = until;
	return false;
}

enum err outbox_publish(struct outbox *o, struct step *s, const struct outbox_policy *p)
{
	const bool partial = may_send_partial(o, s, p);
	uint32_t count;
	size_t bytes;
	bool more;

	if (o->barrier && o->barrier != p->barrier)
		o->stirred = o->outdated = true;
	o->barrier = p->barrier;
	if (log_own_forked(o->log)) /* they go out in the next incarnation */
		return ERR_OK;
	if (o->busy || !o->count || !o->stirred || s->now < o->retry_usec)
		return ERR_OK;
	if (!o->passed && !partial && o->news < OUTBOX_CUT_RECORDS / 4)
		return ERR_OK; /* it would have to be a full one */
	o->news = 0;
	enum err e = choose(o, &count, &bytes, &more);
	const bool full = more || bytes >= OUTBOX_CUT_BYTES || count >= OUTBOX_CUT_RECORDS;
	if (!e)
		count = postpone_unnamed(o, count);
	if (full &&
	    count) /* a backlog that waited at a barrier does not wait for acknowledgements */
		o->news = OUTBOX_CUT_RECORDS / 4;
	if (o->passed < OUTBOX_LOOK)
		outbox_end_pass(o);
	if (!e && count && (full || partial)) {
		/* Only the last bundle of a batch counts, so that each batch catches up. */
		if (!full && !o->is_split)
			batching_spend(&o->budget, s->now);
		o->batch_op = o->next_op;
		return start_bundle(o, s, p);
	}
	if (!e && more) {
		o->retry_usec = s->now; /* by a tick, if no other step comes */
		return ERR_OK;
	}
	if (o->outdated)
		o->retry_usec = s->now + (uint64_t)o->passed * PAUSE_USEC;
	o->stirred = count != 0; /* else look when something comes or is sealed */
	release(o);
	return e;
}

/* The body of J_OWN: vector, count u32, clocks of its records, raw length u32, raw bytes. */
struct own_entry {
	struct vector *vec; /* owned */
	uint64_t *t; /* owned */
	uint32_t count;
	struct bytes raw;
};

static void entry_fini(struct own_entry *x)
{
	vector_unref(x->vec);
	free(x->t);
}

static enum err entry_read(struct bytes body, struct own_entry *ret)
{
	struct rd r = rd_of(body);
	struct own_entry x = {0};
	enum err e = vector_decode(&r, &x.vec);

	if (e)
		return e == ERR_NOMEM ? e : fail(ERR_DAMAGED);
	x.count = rd_u32(&r);
	bool sound = x.count && rd_left(&r) >= x.count * sizeof(*x.t);
	e = sound ? ERR_OK : fail(ERR_DAMAGED);
	if (!e && !(x.t = calloc(x.count, sizeof(*x.t))))
		e = fail(ERR_NOMEM);
	for (uint32_t k = 0; k < x.count && !e; k++)
		x.t[k] = rd_u64(&r);
	x.raw = rd_bytes(&r, e ? 0 : rd_u32(&r));
	if (!e && !rd_done(&r))
		e = fail(ERR_DAMAGED);
	if (e)
		entry_fini(&x);
	else
		*ret = x;
	return e;
}

/* A record that a rebuild has left out of the tree will be quarantined: its contents must stay. */
static enum err hold_contents(struct outbox *o, const struct item *i)
{
	struct record_arena *arena = record_arena_new();
	struct rd bytes = rd_of((struct bytes){i->at, i->len});
	struct record r;
	enum err e = arena ? record_decode(&bytes, arena, &r) : fail(ERR_NOMEM);

	r.vec = i->vec;
	if (!e)
		e = history_hold(o->view, &r);
	record_arena_free(arena);
	return e;
}

enum err outbox_apply_to(struct outbox *o, struct view *view)
{
	enum err e = ERR_OK;

	for (const struct item *i = o->items; i < o->items + o->count && !e; i++) {
		struct record_arena *arena = record_arena_new();
		struct rd bytes = rd_of((struct bytes){i->at, i->len});
		struct record r;

		e = arena ? record_decode(&bytes, arena, &r) : fail(ERR_NOMEM);
		r.vec = i->vec;
		r.in = (struct where){log_current(o->log), 0};
		if (!e)
			e = view_apply(view, &r);
		if (e == ERR_MALFORMED)
			e = ERR_OK;
		record_arena_free(arena);
	}
	return e;
}

/* Return true if a replay has applied a record with another vector than its bundle has.  A new
 * index lacks the bundles that told which branch of a fork in the base the record had seen. */
static bool has_other_vector(const struct outbox *o, const struct item *i,
			     const struct own_entry *x)
{
	return log_base_number(o->log) && log_forks(o->log) &&
	       !vector_equal(i->vec, log_ended_bind(o->log, x->vec));
}

/* Drop what went out, and its rows.  No two records of a device share a clock; dots may have become
 * others since the entry was written.  ops: of those records, in order; NULL: not asked. */
static enum err drop(struct outbox *o, const struct own_entry *x, struct dot *ops)
{
	const bool left_out = ops && !log_own_shown(o->log) && log_own_limited(o->log);
	uint32_t kept = 0, gone = 0;
	enum err e = ERR_OK;

	for (uint32_t k = 0; k < o->count; k++) {
		struct item *i = &o->items[k];
		if (e || gone == x->count || i->t != x->t[gone]) {
			o->items[kept++] = *i;
			continue;
		}
		if (ops)
			ops[gone] = i->dot;
		if (ops && has_other_vector(o, i, x))
			log_unsettle(o->log);
		gone++;
		const enum err held = left_out ? hold_contents(o, i) : ERR_OK;
		e = outbox_item_drop(o, i);
		e = e ? e : held;
	}
	o->count = kept;
	return e || gone == x->count ? e : fail(ERR_DAMAGED);
}

enum err outbox_went_out(struct outbox *o, struct bytes body, struct bytes *raw)
{
	struct own_entry x;
	enum err e = entry_read(body, &x);

	if (e)
		return e;
	*raw = x.raw;
	e = drop(o, &x, NULL);
	entry_fini(&x);
	return e;
}

enum err outbox_replay_own(struct outbox *o, struct bytes body, uint64_t body_at)
{
	struct own_entry x;
	struct bundle_head h = {0};
	enum err e = entry_read(body, &x);

	if (e)
		return e;
	struct dot *ops = calloc(x.count, sizeof(*ops));
	e = ops ? bundle_decode(x.raw, &h) : fail(ERR_NOMEM);
	if (!e)
		e = drop(o, &x, ops);
	if (!e) {
		struct log_own own = {.head = &h,
				      .vec = x.vec,
				      .ops = ops,
				      .count = x.count,
				      .raw_at = body_at + (size_t)(x.raw.at - body.at),
				      .raw_len = (uint32_t)x.raw.len};
		for (uint32_t k = 0; k < x.count; k++)
			own.most_t = MAX(own.most_t, x.t[k]);
		bundle_hash(x.raw, &own.hash);
		e = log_own(o->log, &own);
	}
	bundle_head_fini(&h);
	entry_fini(&x);
	free(ops);
	return e;
}

enum err outbox_sealed(struct outbox *o, struct step *s, enum err err, struct bytes raw)
{
	size_t mark;
	uint32_t count = 0;

	assert(o->busy);
	o->busy = false;
	o->stirred = true;
	if (!err && o->bundle_inc != log_current(o->log)) {
		release(o); /* a new incarnation has begun: in a bundle of that */
		return ERR_OK;
	}
	if (err) { /* as a rule the disk is full */
		o->retry_usec = s->now + OUTBOX_RETRY_USEC;
		release(o);
		return err;
	}
	struct wr *w = step_entry(s, J_OWN, &mark);
	size_t start = w->len;
	vector_encode(w, o->bundle_vec);
	for (uint32_t k = 0; k < o->count; k++)
		count += o->items[k].taken;
	wr_u32(w, count);
	for (uint32_t k = 0; k < o->count; k++)
		if (o->items[k].taken)
			wr_u64(w, o->items[k].t);
	wr_u32(w, (uint32_t)raw.len);
	wr_bytes(w, raw);
	step_entry_end(s, mark);
	if (w->bad)
		return fail(ERR_NOMEM);
	struct bytes body = {w->at + start, w->len - start};
	return outbox_replay_own(o, body, s->journal_at + start);
}

void outbox_tick(struct outbox *o, const struct step *s)
{
	if (s->now >= o->hold_usec)
		o->hold_usec = 0;
	if (!o->retry_usec || s->now < o->retry_usec)
		return;
	o->retry_usec = 0;
	o->stirred = true;
}

uint64_t outbox_deadline(const struct outbox *o)
{
	return MIN(o->retry_usec ? o->retry_usec : UINT64_MAX,
		   o->hold_usec ? o->hold_usec : UINT64_MAX);
}
