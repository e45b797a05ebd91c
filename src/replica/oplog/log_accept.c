// SPDX-License-Identifier: MIT
/*
 * log_accept.c - which of the bundles held are accepted, and whether the view stands there
 *
 * What is accepted is a function of the bundles held and of what the roster says (log_rules), so
 * members that hold the same apply the same, whatever came first.  As a rule a bundle is accepted
 * when it comes and stays so.  It may turn out otherwise: a removal is heard of after bundles that
 * it does not accept were applied, or somebody's bundle vouches for some that had been set aside.
 * The view cannot take records back; so it is then made again from the journal.
 *
 * What had seen a bundle vouches for it: each incarnation keeps the join of the vectors of its
 * bundles (top), which is all that its author had applied, causes included; own operations not yet
 * in a bundle are joined in own_top.  A record of the roster that limits a device carries such a
 * vector, too.  One that follows what is not accepted is lost: it is not accepted either, and its
 * word does not count.
 *
 * Own records that are in no bundle yet go the way of the incarnation that they will travel in: if
 * its end is not accepted they are not in the view, and go out all the same, for everybody to set
 * aside.
 *
 * I1  unapplied has every held bundle that is not applied, in order of arrival
 */
#include "base/bisect.h"
#include "base/room.h"
#include "replica/oplog/log_ended.h"
#include "replica/oplog/log_impl.h"

void log_accept_fini(struct log *l)
{
	for (uint32_t k = 0; k < l->incs_count; k++) {
		vector_unref(l->incs[k].vec);
		vector_unref(l->incs[k].top);
	}
	for (uint32_t k = 0; k < l->unapplied_count; k++)
		vector_unref(l->unapplied[k].vec);
	vector_unref(l->held);
	vector_unref(l->applied);
	vector_unref(l->seen);
	vector_unref(l->own_top);
	free(l->unapplied);
	free(l->targets.at);
}

void log_set_rules(struct log *l, const struct log_rules *r)
{
	l->rules = *r;
}

/* ---- who has seen what ---- */

enum err log_raise(const struct vector **top, const struct vector *vec)
{
	if (vector_covers(vec, *top)) { /* as a rule: what is seen grows */
		vector_ref(vec);
		vector_unref(*top);
		*top = vec;
		return ERR_OK;
	}
	const struct vector *v = vector_join(*top, vec);
	if (!v)
		return fail(ERR_NOMEM);
	vector_unref(*top);
	*top = v;
	return ERR_OK;
}

void log_note_own(struct log *l, const struct vector *vec)
{
	if (log_raise(&l->own_top, vec))
		l->stray = true; /* without memory: look again later, from the journal */
}

static uint64_t work_out(const struct log *l, const struct log_inc *i);
static void review_limits(struct log *l);

enum err log_accepted_part(const struct log *l, const struct vector *vec, const struct vector **ret)
{
	struct vector *v = vector_ref(vec);

	for (uint32_t k = 0; v && k < l->incs_count; k++) {
		uint64_t seq = vector_get(v, l->incs[k].inc), allowed = work_out(l, &l->incs[k]);
		if (seq <= allowed)
			continue;
		struct vector *less = vector_with(v, l->incs[k].inc, allowed);
		vector_unref(v);
		v = less;
	}
	*ret = v;
	return v || !vec ? ERR_OK : fail(ERR_NOMEM);
}

void log_note_own_now(struct log *l)
{
	const struct vector *v;

	review_limits(l); /* a replay does not do that when the roster changes */
	if (log_accepted_part(l, l->seen, &v))
		l->stray = true; /* as in log_note_own() */
	else
		log_note_own(l, v);
	vector_unref(v);
}

bool log_own_done(struct log *l)
{
	bool had = l->own_top != NULL;

	vector_unref(l->own_top);
	l->own_top = NULL;
	l->own_shown = false;
	return had && l->limited;
}

static uint64_t limit_of(const struct log *l, const struct log_inc *i)
{
	if (i->over && log_incs_over(l, i))
		return 0;
	return l->rules.limit ? l->rules.limit(l->rules.arg, i) : UINT64_MAX;
}

/*
 * What a bundle that waits says it has seen of inc; only what is clear about its author counts.
 * Others may never get that bundle, so this is the last resort: when there is no room to set its
 * causes aside, and it would wait for ever.
 */
static uint64_t seen_by_waiting(const struct log *l, uint64_t inc)
{
	uint64_t most = 0;

	for (uint32_t k = 0; k < l->waiting_count; k++) {
		const struct bundle_head *h = &l->waiting[k]->head;
		struct log_inc new = {.inc = h->inc, .device = h->device, .born = h->roster};
		const struct log_inc *i = h->seq == 1 ? &new : log_inc_of(l, h->inc);
		uint64_t seq = vector_get(h->delta, inc);
		if (!i || seq == LOG_DELTA_GONE || seq <= most || limit_of(l, i) != UINT64_MAX)
			continue;
		most = seq;
	}
	return most;
}

static bool counts(const struct log *l, const struct log_inc *i)
{
	return !i->lost && limit_of(l, i) == UINT64_MAX;
}

/* How much of inc somebody whose word counts has built on. */
static uint64_t vouched(const struct log *l, uint64_t inc)
{
	const struct log_inc *own = log_inc_of(l, l->current);
	uint64_t most = l->rules.granted ? l->rules.granted(l->rules.arg, inc) : 0;

	for (uint32_t k = 0; k < l->incs_count; k++) {
		uint64_t seq = vector_get(l->incs[k].top, inc);
		if (seq > most && counts(l, &l->incs[k]))
			most = seq;
	}
	if (own && counts(l, own))
		most = MAX(most, vector_get(l->own_top, inc));
	return l->crowded ? MAX(most, seen_by_waiting(l, inc)) : most;
}

/* The brake aside. */
static uint64_t granted_to(const struct log *l, const struct log_inc *i)
{
	uint64_t limit = i->lost ? 0 : limit_of(l, i);

	limit = MAX(limit, vector_get(l->base.cut, i->inc));
	return limit == UINT64_MAX ? limit : MAX(limit, vouched(l, i->inc));
}

static uint64_t braked(const struct log *l, const struct log_inc *i)
{
	const uint64_t limit = l->rules.braked ? l->rules.braked(l->rules.arg, i) : UINT64_MAX;

	return MAX(limit, vector_get(l->base.cut, i->inc));
}

static uint64_t work_out(const struct log *l, const struct log_inc *i)
{
	return MIN(granted_to(l, i), braked(l, i));
}

void log_weigh(struct log *l, struct log_inc *i)
{
	const struct log_inc *f = log_inc_of(l, i->follows.inc);

	i->lost = f && granted_to(l, f) < i->follows.seq;
}

/*
 * Which incarnations are lost.  One may stand on what another vouches for whose word counts only if
 * that is not lost: at first all are that follow more than the roster accepts by itself, then those
 * come back that need not be.
 */
static void weigh_all(struct log *l)
{
	bool more = l->limited, any = false;

	for (uint32_t k = 0; k < l->incs_count; k++)
		l->incs[k].lost = false;
	while (more) {
		more = false;
		for (uint32_t k = 0; k < l->incs_count; k++) {
			struct log_inc *i = &l->incs[k];
			const struct log_inc *f = log_inc_of(l, i->follows.inc);
			if (i->lost || !f || !(f->lost || limit_of(l, f) < i->follows.seq))
				continue;
			i->lost = more = any = true;
		}
	}
	for (more = any; more;) {
		more = false;
		for (uint32_t k = 0; k < l->incs_count; k++) {
			struct log_inc *i = &l->incs[k];
			if (!i->lost)
				continue;
			log_weigh(l, i);
			more |= !i->lost;
		}
	}
}

struct target *log_accept_target(const struct targets *all, uint64_t inc)
{
	const uint32_t low = BISECT(k, all->count, all->at[k].inc < inc);

	return low < all->count && all->at[low].inc == inc ? &all->at[low] : NULL;
}

static uint64_t target_of(const struct targets *all, uint64_t inc)
{
	const struct target *t = log_accept_target(all, inc);

	return t ? t->seq : UINT64_MAX;
}

uint64_t log_allowed(struct log *l, const struct log_inc *i)
{
	const struct target *t = log_accept_target(&l->targets, i->inc); /* while rebuilding */

	/* In which branch it stands what the brake holds shows while that is fed again. */
	return t ? MIN(t->seq, braked(l, i)) : work_out(l, i);
}

uint64_t log_allowance(struct log *l, const struct bundle *b)
{
	const struct target *t = log_accept_target(&l->targets, b->head.inc);
	const bool first =
		!l->replaying || (l->came == LOG_CAME_HELD && (!t || t->applied < b->head.seq));

	return first && l->rules.allowance ? l->rules.allowance(l->rules.arg, b) : UINT64_MAX;
}

enum err log_tried(struct log *l, struct step *s, const struct bundle *b, uint64_t began,
		   bool *undone)
{
	enum err e = view_tried(l->view, undone);

	if (!e && *undone)
		e = log_dots_undone(l, b);
	return e ? e : l->rules.tried(l->rules.arg, s, b, view_work(l->view) - began, *undone);
}

bool log_own_limited(struct log *l)
{
	const struct log_inc *i = log_inc_of(l, l->current);

	if (!i || !counts(l, i))
		return i;
	return l->settled &&
	       (i->applied < i->seq || vector_get(l->applied, i->follows.inc) < i->follows.seq);
}

bool log_own_forked(struct log *l)
{
	return log_tip(l, l->current) != l->current;
}

/* ---- what is held and not applied ---- */

/*
 * An incarnation comes after what it follows, whatever its vectors say: records that a crash left
 * behind do not count the log that they were meant for, and refer to what stands in it.
 */
bool log_causes_applied(const struct log *l, const struct log_inc *i, uint64_t seq,
			const struct vector *vec)
{
	return i->applied + 1 == seq && vector_covers(l->applied, vec) && !log_fork_open(l, i) &&
	       (seq > 1 || vector_get(l->applied, i->follows.inc) >= i->follows.seq);
}

static enum err add(struct log *l, const struct log_unapplied *u)
{
	struct log_unapplied *p =
		room_for_one(l->unapplied, l->unapplied_count, &l->unapplied_room, sizeof(*p));
	if (!p)
		return fail(ERR_NOMEM);
	l->unapplied = p;
	l->unapplied[l->unapplied_count] = *u;
	vector_ref(u->vec);
	l->unapplied_count++;
	l->unapplied_bytes += u->len;
	return ERR_OK;
}

enum err log_set_aside(struct log *l, const struct log_unapplied *u)
{
	struct step_key k;
	struct wr w = {0};

	step_key_init(&k, TABLE_HELD);
	step_key_u64(&k, u->arrival);
	wr_u64(&w, u->in.inc);
	wr_u64(&w, u->in.seq);
	wr_u32(&w, u->len);
	vector_encode(&w, u->vec);
	enum err e = w.bad ? fail(ERR_NOMEM) : kv_put(l->kv, step_key_view(&k), wr_view(&w));
	wr_fini(&w);
	return e ? e : add(l, u);
}

uint32_t log_unapplied(const struct log *l)
{
	return l->unapplied_count;
}

const struct log_unapplied *log_unapplied_at(const struct log *l, uint32_t k)
{
	assert(k < l->unapplied_count);
	return &l->unapplied[k];
}

uint64_t log_records(const struct log *l)
{
	return l->records;
}

uint32_t log_incs(const struct log *l)
{
	return l->incs_count;
}

const struct log_inc *log_inc_at(const struct log *l, uint32_t k)
{
	assert(k < l->incs_count);
	return &l->incs[k];
}

static enum err load(void *arg, struct bytes key, struct bytes value)
{
	struct rd rk = {.at = key.at + 1, .end = key.at + key.len};
	struct rd r = rd_of(value);
	struct log_unapplied u = {.arrival = rd_be64(&rk)};
	struct vector *vec;

	u.in.inc = rd_u64(&r);
	u.in.seq = rd_u64(&r);
	u.len = rd_u32(&r);
	enum err e = vector_decode(&r, &vec);
	if (e)
		return e == ERR_NOMEM ? e : fail(ERR_DAMAGED);
	u.vec = vec;
	e = rd_done(&r) ? add(arg, &u) : fail(ERR_DAMAGED);
	vector_unref(vec);
	return e;
}

enum err log_load_unapplied(struct log *l)
{
	static const uint8_t rows[] = {TABLE_HELD};

	return kv_each(l->kv, BYTES_OF(rows), load, l);
}

/* ---- what was forgotten ---- */

/*
 * A bundle met what may have been forgotten here: had its author seen all of that?  It had, if what
 * its device acknowledged was true, and is now (oplog/stable): but a store may have been restored
 * from an old image, or a newcomer may write before it has caught up.  Of the log that its own goes
 * on from it had: the vector of what was left behind there does not count it.
 *
 * If an entry was lost by that, it does not matter what the author had seen.  Only a liar brings
 * back what it knows to be gone; but who has older rows, or joins later, has not forgotten that,
 * and shows the entry.
 */
enum err log_look_back(struct log *l, struct step *s, const struct bundle *b, bool lost,
		       bool *stray)
{
	const struct vector *vec = b->count ? b->records[0].vec : NULL; /* all have one */
	struct vector *stored;
	enum err e = view_forgot(l->view, &stored);
	/* The exceptions below apply to single logs, which a folded vector does not list. */
	struct vector *f = vector_unfold(log_ended_bind(l, stored));

	if (!e && stored && !f)
		e = fail(ERR_NOMEM);
	vector_unref(stored);
	*stray = !e && f && lost;
	for (uint32_t k = 0; !e && f && k < f->count && !*stray; k++) {
		uint64_t seen = vector_get(vec, f->at[k].inc);
		*stray = f->at[k].inc != b->head.inc && seen < f->at[k].seq &&
			 !(seen == 0 && log_descends(l, b->head.inc, f->at[k]));
	}
	vector_unref(f);
	if (e || !*stray)
		return e;
	l->stray = true;
	if (!s->replaying)
		step_report(s, false,
			    "a change refers to a file that was deleted long ago; rebuilding the "
			    "file tree");
	return view_note_stray(l->view);
}

/* ---- whether the view stands where it should ---- */

/* Whether one that was set aside could be applied now. */
static bool grown(struct log *l)
{
	for (uint32_t k = 0; k < l->unapplied_count; k++) {
		const struct log_unapplied *u = &l->unapplied[k];
		const struct log_inc *i = log_inc_of(l, u->in.inc);
		if (i && log_causes_applied(l, i, u->in.seq, u->vec) &&
		    u->in.seq <= log_allowed(l, i))
			return true;
	}
	return false;
}

/* Find out which incarnations are limited or lost, under the present roster. */
static void review_limits(struct log *l)
{
	l->limited = false;
	log_incs_look(l);
	for (uint32_t k = 0; k < l->incs_count; k++)
		l->limited |= limit_of(l, &l->incs[k]) != UINT64_MAX;
	weigh_all(l);
}

static bool settled(struct log *l)
{
	review_limits(l);
	if (l->stray || grown(l) || (l->own_shown && log_own_limited(l)))
		return false;
	for (uint32_t k = 0; l->limited && k < l->incs_count; k++)
		if (l->incs[k].applied > log_allowed(l, &l->incs[k]))
			return false;
	return true;
}

bool log_settled(struct log *l)
{
	l->settled = false;
	l->settled = settled(l);
	return l->settled;
}

bool log_stray(const struct log *l)
{
	return l->stray;
}

/* Whether all that vec counts is accepted. */
static bool within(const struct targets *all, const struct vector *vec)
{
	for (uint32_t k = 0; vec && k < vec->count; k++)
		if (target_of(all, vec->at[k].inc) < vec->at[k].seq)
			return false;
	return true;
}

/* A bundle is accepted with its causes or not at all.  Of those that are applied this turns out
 * when they are fed again. */
static void with_causes(const struct log *l, struct targets *all)
{
	for (bool less = true; less;) {
		less = false;
		for (uint32_t k = 0; k < l->unapplied_count; k++) {
			const struct log_unapplied *u = &l->unapplied[k];
			struct target *t = log_accept_target(all, u->in.inc);
			if (!t || t->seq < u->in.seq || within(all, u->vec))
				continue;
			t->seq = u->in.seq - 1;
			less = true;
		}
		for (uint32_t k = 0; k < all->count; k++) {
			struct target *t = &all->at[k];
			if (!t->seq || target_of(all, t->follows.inc) >= t->follows.seq)
				continue;
			t->seq = 0;
			less = true;
		}
	}
}

enum err log_accept_targets(const struct log *l, struct targets *ret)
{
	struct targets all = {calloc(MAX(l->incs_count, 1u), sizeof(*all.at)), l->incs_count,
			      false};
	const struct log_inc *own = log_inc_of(l, l->current);

	if (!all.at)
		return fail(ERR_NOMEM);
	for (uint32_t k = 0; k < l->incs_count; k++) {
		const struct log_inc *i = &l->incs[k];

		all.at[k] = (struct target){i->inc, work_out(l, i), i->follows, i->applied};
	}
	with_causes(l, &all);
	all.own_ended = own && (!counts(l, own) || target_of(&all, own->inc) < MAX(own->seq, 1u));
	*ret = all;
	return ERR_OK;
}

bool log_rebuilding(const struct log *l)
{
	return l->rebuilding;
}

bool log_partial(const struct log *l)
{
	return l->partial;
}

bool log_accepts(const struct log *l, struct where in)
{
	return in.seq <= target_of(&l->targets, in.inc);
}

bool log_shows_own(struct log *l)
{
	bool shown = !l->rebuilding || !l->targets.own_ended;

	l->own_shown |= shown;
	return shown;
}

bool log_own_shown(const struct log *l)
{
	return l->own_shown;
}
