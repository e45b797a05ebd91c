// SPDX-License-Identifier: MIT
/*
 * log_incs.c - lookup of incarnations, and how many a device may have
 *
 * A vector has a place for every incarnation, and places are few.  An honest device needs one more
 * when its store was put back; a hostile one could take them all.  So each device has a share.
 *  Counted are its incarnations that published something, but for those that the roster has judged:
 * when a member accepts or rejects what a device did, it begins anew.
 *
 * Which are too many must not depend on what came first.  An honest device's incarnations follow
 * one another, so those are over that stand too far down the line; the rest stays.  Where there are
 * more than a share that do not even stand far down, its device made them side by side: then none
 * of them is accepted.  As with every limit, what others had seen of them is, all the same.
 *
 * To know that there are too many it takes one more than a share; further ones are not held at all,
 * unless a bundle that waits, or the roster, has seen them.  Members that send them are told that
 * they are here, for else they would send them for ever.
 *
 * I1  while there are no more incarnations than a share in all, nothing here costs anything
 */
#include "base/bisect.h"
#include "base/room.h"
#include "replica/oplog/log_impl.h"
#include <stdlib.h>

#define KEPT_BACK                                                                                  \
	512 /* places that others' new logs leave: for own ones, and the branches of forks */

uint32_t log_incs_position(const struct log *l, uint64_t inc)
{
	return BISECT(k, l->incs_count, l->incs[k].inc < inc);
}

struct log_inc *log_inc_of(const struct log *l, uint64_t inc)
{
	uint32_t k = log_incs_position(l, inc);

	return k < l->incs_count && l->incs[k].inc == inc ? &l->incs[k] : NULL;
}

struct tally { /* of the incarnations of a device that count */
	uint32_t base; /* those that the roster has seen go as far down the line */
	uint32_t near, far; /* from there: how many within a share, and how many beyond */
	uint32_t out; /* how many the roster limits */
};

/* A record of the roster has seen it. */
static bool granted(const struct log *l, uint64_t inc)
{
	return vector_get(l->base.cut, inc) ||
	       (l->rules.granted && l->rules.granted(l->rules.arg, inc) > 0);
}

static bool limited(const struct log *l, const struct log_inc *i)
{
	return l->rules.limit && l->rules.limit(l->rules.arg, i) != UINT64_MAX;
}

static struct tally count(const struct log *l, const struct device_id *d)
{
	struct tally t = {0};

	for (uint32_t k = 0; k < l->incs_count; k++)
		if (device_equal(&l->incs[k].device, d) && granted(l, l->incs[k].inc))
			t.base = MAX(t.base, l->incs[k].depth);
	for (uint32_t k = 0; k < l->incs_count; k++) {
		const struct log_inc *i = &l->incs[k];
		if (!i->seq || !device_equal(&i->device, d) || granted(l, i->inc))
			continue;
		if (limited(l, i))
			t.out++;
		else if (i->depth > t.base + LOG_SHARE)
			t.far++;
		else
			t.near++;
	}
	return t;
}

uint32_t log_incs_depth(const struct log *l, const struct device_id *d, struct where after)
{
	const struct log_inc *i = log_inc_of(l, after.inc);

	return i && device_equal(&i->device, d) ? i->depth + 1 : 1;
}

void log_incs_look(struct log *l)
{
	if (!l->incs_news)
		return;
	l->incs_news = false;
	for (uint32_t k = 0; k < l->incs_count; k++)
		l->incs[k].over = l->incs[k].looked = false;
	if (l->incs_count <= LOG_SHARE) /* I1 */
		return;
	for (uint32_t k = 0; k < l->incs_count; k++) {
		const struct device_id d = l->incs[k].device;
		if (l->incs[k].looked)
			continue;
		const struct tally t = count(l, &d);
		for (uint32_t m = k; m < l->incs_count; m++) {
			struct log_inc *i = &l->incs[m];
			if (!device_equal(&i->device, &d))
				continue;
			i->looked = true;
			i->over = (t.near > LOG_SHARE || i->depth > t.base + LOG_SHARE) &&
				  !granted(l, i->inc) && !limited(l, i);
		}
	}
}

/* A device judges itself by nothing: what it wrote stays in its tree until others have decided. */
bool log_incs_over(const struct log *l, const struct log_inc *i)
{
	const struct log_inc *own = log_inc_of(l, l->current);

	return i->over && !(own && device_equal(&own->device, &i->device));
}

/* ---- new ones ---- */

static bool names(const struct bundle_head *h, const struct log_placed *p, uint64_t said)
{
	return vector_get(h->delta, said) || vector_get(h->delta, p->in.inc);
}

/* Whether somebody else has seen it: a bundle that waits for it, or the roster. */
static bool wanted(const struct log *l, const struct bundle *b, const struct log_placed *p)
{
	for (uint32_t k = 0; k < l->waiting_count; k++) {
		const struct bundle_head *h = &l->waiting[k]->head;
		if (!device_equal(&h->device, &b->head.device) && names(h, p, b->head.inc))
			return true;
	}
	return granted(l, p->in.inc);
}

/* Whether the device has less than it may have of such as p begins. */
static bool within(const struct log *l, const struct bundle *b, const struct log_placed *p)
{
	const struct log_inc *trunk = log_inc_of(l, p->trunk.inc);
	const struct log_inc new = {.inc = p->in.inc,
				    .device = b->head.device,
				    .born = trunk ? trunk->born : b->head.roster};
	const struct tally t = count(l, &new.device);
	uint32_t depth = log_incs_depth(l, &new.device, p->trunk.inc ? p->trunk : p->follows);

	if (limited(l, &new))
		return t.out <= LOG_SHARE;
	if (depth > t.base + LOG_SHARE)
		return t.far == 0;
	/* A fork that is found here is the proof of itself. */
	return t.near <= (p->finds ? 2 * LOG_SHARE : LOG_SHARE);
}

static bool room(const struct log *l, const struct bundle *b, const struct log_placed *p)
{
	const struct log_inc *own = log_inc_of(l, l->current);

	if (l->incs_count < LOG_SHARE || (own && device_equal(&own->device, &b->head.device)))
		return true;
	if (l->incs_count < LOG_INCARNATIONS_MAX - KEPT_BACK && within(l, b, p))
		return true;
	return l->incs_count < LOG_INCARNATIONS_MAX - KEPT_BACK / 2 && wanted(l, b, p);
}

static enum err refuse(struct log *l, struct where in)
{
	const struct vector *v;

	if (!l->refused)
		l->refused_news = true;
	if ((l->refused ? l->refused->count : 0) + l->incs_count >= VECTOR_MAX)
		return ERR_OK; /* that one will come again */
	v = vector_with(l->refused, in.inc, in.seq);
	if (!v)
		return fail(ERR_NOMEM);
	vector_unref(l->refused);
	l->refused = v;
	return ERR_OK;
}

enum err log_incs_room(struct log *l, const struct bundle *b, const struct log_placed *p)
{
	if (log_inc_of(l, p->in.inc) || room(l, b, p))
		return ERR_OK;
	enum err e = refuse(l, p->in);
	return e ? e : fail(ERR_FULL);
}

bool log_incs_goes_on(struct log *l, const struct bundle *b)
{
	const struct where in = {b->head.inc, b->head.seq};

	if (log_inc_of(l, in.inc) || !vector_get(l->refused, in.inc))
		return false;
	return vector_get(l->refused, in.inc) >= in.seq || refuse(l, in) == ERR_OK;
}

enum err log_incs_want(struct log *l, const struct vector *delta)
{
	for (uint32_t k = 0; l->refused && k < delta->count; k++) {
		if (!vector_get(l->refused, delta->at[k].inc))
			continue;
		const struct vector *v = vector_with(l->refused, delta->at[k].inc, 0);
		if (!v)
			return fail(ERR_NOMEM);
		vector_unref(l->refused);
		l->refused = v;
	}
	return ERR_OK;
}

struct vector *log_told(const struct log *l)
{
	return l->refused ? vector_join(l->held, l->refused) : vector_ref(l->held);
}

void log_judge_again(struct log *l)
{
	l->incs_news = true;
	vector_unref(l->refused);
	l->refused = NULL;
}

bool log_refuses(struct log *l)
{
	bool news = l->refused_news;

	l->refused_news = false;
	return news;
}

/* ---- own ones ---- */

bool log_own_room(const struct log *l)
{
	return l->incs_count < LOG_INCARNATIONS_MAX;
}

enum err log_end_unused(struct log *l, uint64_t inc)
{
	struct log_inc *i = log_inc_of(l, inc);
	struct step_key k;

	if (!i || i->seq)
		return ERR_OK;
	vector_unref(i->vec);
	vector_unref(i->top);
	l->incs_count--;
	memmove(i, i + 1, (size_t)(l->incs + l->incs_count - i) * sizeof(*i));
	step_key_init(&k, TABLE_LOG);
	step_key_u64(&k, inc);
	return kv_del(l->kv, step_key_view(&k));
}

uint64_t log_followed(const struct log *l, uint64_t inc, uint64_t earlier)
{
	const struct log_inc *i = log_inc_of(l, inc);

	for (; i;
	     i = log_inc_of(l, i->follows.inc)) /* that was held before: there are no circles */
		if (i->follows.inc == earlier)
			return i->follows.seq;
	return 0;
}

bool log_descends(const struct log *l, uint64_t inc, struct where a)
{
	return a.seq && a.seq <= log_followed(l, inc, a.inc); /* 0: not published by then */
}

/* ---- expected logs ---- */

/*
 * A replay knows from the start which further bundles carry a record (log_dots.c).  Whether another
 * record of the same device had seen that one depends on the predecessors of those bundles' logs.
 * They must be known from the start too, or the answer would change when the replay reaches them.
 */

enum err log_incs_expect(struct log *l, uint64_t inc, struct where follows)
{
	struct expected_log *all =
		room_for_one(l->expected, l->expected_count, &l->expected_room, sizeof(*all));

	if (!all)
		return fail(ERR_NOMEM);
	assert(!l->expected_count || all[l->expected_count - 1].inc < inc);
	l->expected = all;
	all[l->expected_count++] = (struct expected_log){inc, follows, false};
	return ERR_OK;
}

static int compare_expected(const void *inc, const void *expected)
{
	return u64_compare(*(const uint64_t *)inc, ((const struct expected_log *)expected)->inc);
}

/* Return NULL for a log that the replay has reached. */
static struct expected_log *find_expected(struct log *l, uint64_t inc)
{
	if (!l->expected_count || log_inc_of(l, inc))
		return NULL;
	return bsearch(&inc, l->expected, l->expected_count, sizeof(*l->expected),
		       compare_expected);
}

bool log_incs_will_descend(struct log *l, uint64_t inc, struct where a)
{
	for (struct expected_log *x; (x = find_expected(l, inc)); inc = x->follows.inc) {
		view_spend(l->view, 8);
		x->was_used = true;
		if (x->follows.inc == a.inc)
			return a.seq && a.seq <= x->follows.seq;
	}
	return log_descends(l, inc, a);
}

/* A new fork can rename a predecessor, and a load can drop a log. */
static bool is_as_expected(const struct log *l, const struct expected_log *x)
{
	const struct log_inc *i = log_inc_of(l, x->inc);

	return i && i->follows.inc == x->follows.inc && i->follows.seq == x->follows.seq;
}

enum err log_incs_end_replay(struct log *l)
{
	bool was_misled = false;

	for (uint32_t k = 0; k < l->expected_count; k++)
		was_misled |= l->expected[k].was_used && !is_as_expected(l, &l->expected[k]);
	free(l->expected);
	l->expected = NULL;
	l->expected_count = l->expected_room = 0;
	l->stray |= was_misled;
	return was_misled ? view_note_stray(l->view) : ERR_OK;
}

enum err log_inc_store(struct log *l, const struct log_inc *i)
{
	struct step_key k;
	struct wr w = {0};

	step_key_init(&k, TABLE_LOG);
	step_key_u64(&k, i->inc);
	wr_raw(&w, i->device.b, sizeof(i->device.b));
	wr_u64(&w, i->nonce);
	wr_u64(&w, i->follows.inc);
	wr_u64(&w, i->follows.seq);
	wr_u64(&w, i->trunk.inc);
	wr_u64(&w, i->trunk.seq);
	wr_u32(&w, i->depth);
	wr_u64(&w, i->most_t);
	wr_u64(&w, i->seq);
	wr_u64(&w, i->applied);
	wr_raw(&w, i->last.b, HASH_LEN);
	wr_raw(&w, i->born.b, HASH_LEN);
	vector_encode(&w, i->vec);
	wr_u8(&w, i->borrowed);
	wr_u8(&w, i->top == i->vec); /* as a rule */
	if (i->top != i->vec)
		vector_encode(&w, i->top);
	enum err e = w.bad ? fail(ERR_NOMEM) : kv_put(l->kv, step_key_view(&k), wr_view(&w));
	wr_fini(&w);
	return e;
}

struct log_fork *log_fork_of(const struct log *l, uint64_t inc)
{
	for (uint32_t k = 0; k < l->forks_count; k++)
		if (l->forks[k].at.inc == inc)
			return &l->forks[k];
	return NULL;
}

bool log_renamed(const struct log *l, struct where *in)
{
	const struct log_fork *f = log_fork_of(l, in->inc);

	if (!f || !f->mine || in->seq <= f->at.seq)
		return false;
	*in = (struct where){f->mine, in->seq - f->at.seq};
	return true;
}

uint64_t log_tip(const struct log *l, uint64_t inc)
{
	struct where in = {inc, UINT64_MAX};

	while (log_renamed(l, &in))
		;
	return in.inc;
}

void log_unsettle(struct log *l)
{
	if (l->rebuilding)
		return;
	l->stray = true;
	(void)!view_note_stray(l->view); /* rows that cannot be written are not committed either */
}
