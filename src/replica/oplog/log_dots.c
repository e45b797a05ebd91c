// SPDX-License-Identifier: MIT
/*
 * log_dots.c - which bundle a record travelled in, and those that travelled in two
 *
 * What a device has not published when an incarnation ends travels later, under its old dots, in
 * bundles of the next.  When its store was restored from an image, the life that the image was
 * taken from may have published the same records already.  Whichever bundle comes first applies
 * them; the other's are the same and are skipped, but whoever had seen either bundle has seen the
 * record.
 *
 * After a loss of power a device may not know that it has published a record.  It does so again,
 * and where it goes on with its log both bundles are of one log.
 *
 * Dots begin with lives (node_start.c), of which nobody has heard before.  So a bundle says the
 * nonces of those that its records belong to: whose they are is plain to everybody, and does not
 * depend on what else was heard of.
 *
 * That a record travelled again may settle who had seen what, after it was asked: where something
 * depends on that the view is made again, with all such bundles known from the start.
 *
 * I1  every applied record has its dot in a run of TABLE_DOTS, with the bundle it was applied from
 * I2  only incarnations marked `borrowed` have dots that travelled in another's bundles
 */
#include "replica/oplog/log_base.h"
#include "replica/oplog/log_impl.h"

/* ---- lives ---- */

static void life_key(struct step_key *k, uint64_t inc)
{
	step_key_init(k, TABLE_LIFE);
	step_key_u64(k, inc);
}

/* Valid until the next call.  Asked of every record, and as a rule of the same one. */
static const struct life *life_of(struct log *l, uint64_t inc)
{
	struct step_key k;
	struct bytes value;

	if (inc && l->recent.inc == inc)
		return &l->recent;
	life_key(&k, inc);
	if (kv_get(l->kv, step_key_view(&k), &value))
		return NULL;
	struct rd r = rd_of(value);
	struct life f = {.inc = inc};
	rd_copy(&r, f.device.b, sizeof(f.device.b));
	f.nonce = rd_u64(&r);
	f.home = rd_u64(&r);
	l->recent = f;
	return rd_done(&r) ? &l->recent : NULL;
}

static enum err life_store(struct log *l, const struct life *f)
{
	struct step_key k;
	uint8_t value[48];
	struct wr w = {.at = value, .room = sizeof(value)};

	life_key(&k, f->inc);
	wr_raw(&w, f->device.b, sizeof(f->device.b));
	wr_u64(&w, f->nonce);
	wr_u64(&w, f->home);
	l->recent = *f;
	return kv_put(l->kv, step_key_view(&k), wr_view(&w));
}

struct lives {
	bool (*show)(void *arg, uint64_t life);
	void *arg;
};

static enum err show_life(void *arg, struct bytes key, struct bytes value)
{
	const struct lives *all = arg;
	struct rd r = {.at = key.at + 1, .end = key.at + key.len};

	(void)value;
	return all->show(all->arg, rd_be64(&r)) ? ERR_OK : ERR_EXIST;
}

enum err log_lives(struct log *l, bool (*show)(void *arg, uint64_t life), void *arg)
{
	static const uint8_t rows[] = {TABLE_LIFE};
	struct lives all = {show, arg};

	for (uint32_t k = 0; k < l->incs_count; k++)
		if (!show(arg, l->incs[k].inc))
			return ERR_OK;
	enum err e = kv_each(l->kv, BYTES_OF(rows), show_life, &all);
	return e == ERR_EXIST ? ERR_OK : e;
}

/* ---- runs ---- */

/* One row for a run of consecutive operations. */
static enum err put_run(struct log *l, enum table t, struct dot first, uint64_t last,
			struct where in)
{
	struct step_key k;
	uint8_t value[24];
	struct wr w = {.at = value, .room = sizeof(value)};

	step_key_init(&k, (uint8_t)t);
	step_key_u64(&k, first.inc);
	step_key_u64(&k, last);
	wr_u64(&w, first.op);
	wr_u64(&w, in.inc);
	wr_u64(&w, in.seq);
	return kv_put(l->kv, step_key_view(&k), wr_view(&w));
}

/* The ops from that of dot on that travelled as it did; inc 0: the rows cannot be read. */
static struct log_span find(struct log *l, enum table t, struct dot dot)
{
	struct log_span run = {.inc = dot.inc, .from = dot.op, .to = UINT64_MAX};
	struct step_key k;
	struct bytes key, value;

	step_key_init(&k, (uint8_t)t);
	step_key_u64(&k, dot.inc);
	step_key_u64(&k, dot.op);
	enum err e = kv_next_in(l->kv, step_key_view(&k), 9, false, &key, &value);
	if (e || key.len != k.len)
		return e == ERR_NOENT ? run : (struct log_span){0};
	struct rd r = rd_of(value);
	const uint64_t first = rd_u64(&r);
	run.in.inc = rd_u64(&r);
	run.in.seq = rd_u64(&r);
	run.found = first <= dot.op;
	run.to = bytes_get_be64(key.at + 9);
	if (!run.found)
		run.to = MIN(run.to, first - 1);
	return run;
}

bool log_dots_find(struct log *l, struct dot dot, struct where *ret)
{
	const struct log_span run = find(l, TABLE_DOTS, dot);

	if (run.found)
		*ret = run.in;
	return run.found;
}

static bool is_in_run(const struct log_span *run, struct dot dot)
{
	return run->inc == dot.inc && run->from <= dot.op && dot.op <= run->to;
}

/* The view asks about the same two records many times over. */
static const struct log_span *find_own(struct log *l, struct dot dot)
{
	const struct log_span newest = l->runs[0];

	if (!is_in_run(&newest, dot)) {
		l->runs[0] = is_in_run(&l->runs[1], dot) ? l->runs[1] : find(l, TABLE_OWN, dot);
		l->runs[1] = newest;
	}
	return &l->runs[0];
}

bool log_applied_dot(struct log *l, struct dot dot)
{
	struct where in;

	return log_dots_find(l, dot, &in);
}

/* What is in no bundle yet travels in the current incarnation, also if a crash left it behind: that
 * may be one that follows nothing of its own.  If that has forked it is behind the own branch, as
 * the next one will be. */
struct where log_where(void *arg, struct dot dot)
{
	struct log *l = arg;
	const struct log_span *run = find_own(l, dot);

	return run->found ? run->in : (struct where){log_tip(l, l->current), 0};
}

bool log_dots_applied(struct log *l, struct log_span *s, struct dot dot)
{
	if (!is_in_run(s, dot))
		*s = find(l, TABLE_DOTS, dot);
	return s->found;
}

/* The dots of one bundle, in its order; those that were applied before are left out. */
enum err log_dots_note(struct log *l, enum table t, const struct log_dots *d)
{
	struct log_span s = {0};
	enum err e = ERR_OK;

	for (uint32_t a = 0, b; a < d->count && !e; a = b) {
		b = a + 1;
		if (t == TABLE_DOTS && log_dots_applied(l, &s, d->at[a]))
			continue;
		while (b < d->count && d->at[b].inc == d->at[a].inc &&
		       d->at[b].op == d->at[b - 1].op + 1 &&
		       !(t == TABLE_DOTS && log_dots_applied(l, &s, d->at[b])))
			b++;
		e = put_run(l, t, d->at[a], d->at[b - 1].op, d->in);
		s = (struct log_span){0};
	}
	return e;
}

/*
 * That of the bundle's own incarnation, or of another of its device: a branch of a fork, which its
 * author has seen (its number is no hash of a nonce), or one that the bundle tells of.
 */
bool log_dots_may(const struct log *l, const struct bundle *b, uint64_t inc, struct dot dot)
{
	const struct log_inc *i;

	if (dot.inc == inc || bundle_tells(&b->head, dot.inc))
		return true;
	i = log_inc_of(l, dot.inc);
	return i && i->trunk.inc && device_equal(&i->device, &b->head.device);
}

enum err log_dots_lives(struct log *l, const struct bundle *b)
{
	enum err e = ERR_OK;

	for (uint32_t k = 0; k < b->head.lives_count && !e; k++) {
		const struct bundle_life *f = &b->head.lives[k];
		if (!life_of(l, f->inc))
			e = life_store(
				l, &(struct life){f->inc, f->nonce, b->head.device, b->head.inc});
	}
	return e;
}

enum err log_dots_carried(struct log *l, uint64_t life, uint64_t inc)
{
	struct log_inc *i = life == inc ? NULL : log_inc_of(l, life);

	if (!i || i->borrowed)
		return ERR_OK;
	i->borrowed = true;
	return log_inc_store(l, i);
}

bool log_device(struct log *l, uint64_t inc, struct device_id *ret)
{
	const struct log_inc *i = log_inc_of(l, inc);
	const struct life *f = i ? NULL : life_of(l, inc);

	if (i || f)
		*ret = i ? i->device : f->device;
	return i || f;
}

enum err log_begin_life(struct log *l, const struct device_id *device, uint64_t nonce)
{
	const uint64_t inc = hash_incarnation(&l->folder, device, nonce);

	assert(l->current);
	l->life = inc;
	return life_store(l, &(struct life){inc, nonce, *device, l->current});
}

uint64_t log_life(const struct log *l)
{
	return l->life;
}

void log_end_life(struct log *l)
{
	l->life = 0;
}

uint64_t log_home(struct log *l, uint64_t life)
{
	const struct life *f = log_inc_of(l, life) ? NULL : life_of(l, life);

	return f ? f->home : life;
}

enum err log_tell_life(struct log *l, struct bundle_head *h, uint64_t inc)
{
	const struct log_inc *i = inc == h->inc ? NULL : log_inc_of(l, inc);
	const struct life *f = i || inc == h->inc ? NULL : life_of(l, inc);
	uint32_t at = h->lives_count;

	if ((!i && !f) || (i && i->trunk.inc) || bundle_tells(h, inc))
		return ERR_OK;
	struct bundle_life *p = realloc(h->lives, (at + 1) * sizeof(*p));
	if (!p)
		return fail(ERR_NOMEM);
	h->lives = p;
	for (; at > 0 && p[at - 1].inc > inc; at--)
		p[at] = p[at - 1];
	p[at] = (struct bundle_life){i ? i->nonce : f->nonce, inc};
	h->lives_count++;
	return ERR_OK;
}

static void again_key(struct step_key *k, struct dot dot, struct where in)
{
	step_key_init(k, TABLE_AGAIN);
	step_key_u64(k, dot.inc);
	step_key_u64(k, dot.op);
	step_key_u64(k, in.inc);
	step_key_u64(k, in.seq);
}

/*
 * List the bundle that a record was applied from, because a row of the history may name the other
 * one.  Within the base's seen vector, runs may have been joined and name too early a bundle.  The
 * end of that vector is listed instead: an author who had seen it had certainly seen the record.
 */
static enum err list_first_bundle(struct log *l, struct dot dot)
{
	struct step_key k;
	struct where first;

	if (!log_dots_find(l, dot, &first))
		return ERR_OK;
	first.seq = MAX(first.seq, vector_get(l->base.seen, first.inc));
	again_key(&k, dot, first);
	return kv_put(l->kv, step_key_view(&k), bytes_text(""));
}

/* r: whom it concerns; NULL: nobody. */
static enum err again(struct log *l, struct dot dot, struct where in, const struct record *r)
{
	struct step_key k;
	struct bytes value;

	again_key(&k, dot, in);
	enum err e = kv_get(l->kv, step_key_view(&k), &value);
	if (e != ERR_NOENT) /* a rebuild starts without the rows of bundles within the base */
		return e ? e : list_first_bundle(l, dot);
	bool stray = r && view_contested(l->view, r); /* as it was judged until now */
	e = kv_put(l->kv, step_key_view(&k), (struct bytes){(const uint8_t *)"", 0});
	if (!e)
		e = list_first_bundle(l, dot);
	l->again = true;
	l->stray |= stray;
	l->is_misjudged |= stray;
	if (e || !stray)
		return e;
	e = view_review_kept(l->view, r); /* programs use this tree until the rebuild ends */
	return e ? e : view_note_stray(l->view);
}

enum err log_dots_again(struct log *l, const struct record *r)
{
	return again(l, r->dot, r->in, r);
}

enum err log_dots_undone(struct log *l, const struct bundle *b)
{
	enum err e = ERR_OK;

	for (uint32_t k = 0; l->again && k < b->count && !e; k++) {
		struct step_key key;
		again_key(&key, b->records[k].dot, (struct where){b->head.inc, b->head.seq});
		e = kv_del(l->kv, step_key_view(&key));
	}
	return e;
}

/*
 * Where own records travel: in this life's bundles, for that tells what it had seen of itself, also
 * while the view is made again.  A bundle that one came in before is a further one.
 */
enum err log_dots_own(struct log *l, const struct log_dots *d, bool is_accepted)
{
	struct log_span s = {0};
	enum err e = log_dots_note(l, TABLE_OWN, d);

	memset(l->runs, 0, sizeof(l->runs));
	for (uint32_t k = 0; is_accepted && k < d->count && !e; k++) {
		if (!log_dots_applied(l, &s, d->at[k]))
			continue;
		/* It was applied on top of a base that may have dropped the record that ended it.
		 */
		if (log_base_has(l, s.in))
			log_unsettle(l);
		e = again(l, d->at[k], d->in, NULL); /* of the current log it was before */
	}
	return e;
}

/* Further bundles that the record travelled in: the k-th, from 0. */
bool log_also(void *arg, struct dot dot, uint32_t k, struct where *ret)
{
	struct log *l = arg;
	struct step_key at;
	struct bytes key, value;
	bool beyond = false;

	if (!l->again || k >= LOG_AGAIN_MAX)
		return false;
	view_spend(l->view, (k + 1) * (uint64_t)VIEW_WORK_SEARCH);
	step_key_init(&at, TABLE_AGAIN);
	step_key_u64(&at, dot.inc);
	step_key_u64(&at, dot.op);
	for (uint32_t n = 0;; n++, beyond = true) {
		if (kv_next_in(l->kv, step_key_view(&at), 17, beyond, &key, &value) != ERR_OK)
			return false;
		struct rd r = {.at = key.at + 17, .end = key.at + key.len};
		struct where in = {rd_be64(&r), 0};
		in.seq = rd_be64(&r);
		if (n == k) {
			*ret = in;
			return true;
		}
		at.len = 17;
		step_key_u64(&at, in.inc);
		step_key_u64(&at, in.seq);
	}
}

/* ---- what a record refers to ---- */

/* What its device published before, in its log or in one that this goes on from, it knows whatever
 * its vector says: what a crash left behind has an old one. */
static bool saw(const struct log *l, const struct bundle *b, const struct vector *vec,
		struct where in)
{
	return vector_get(vec, in.inc) >= in.seq || in.inc == b->head.inc ||
	       log_descends(l, b->head.inc, in);
}

/* Whether a record that is applied here came in a bundle that the author had seen. */
static bool saw_dot(struct log *l, const struct bundle *b, const struct vector *vec, struct dot dot)
{
	struct where in;
	bool found = log_dots_find(l, dot, &in);

	for (uint32_t k = 0; found && !saw(l, b, vec, in); k++)
		found = log_also(l, dot, k, &in);
	return found;
}

/*
 * Whether an author who had applied vec can have known inode id.  One that is derived can be made
 * by many; of those the view knows which it has.  What nobody applied here is the view's to judge.
 */
static bool knew(struct log *l, const struct bundle *b, const struct vector *vec,
		 struct inode_id id)
{
	const struct log_inc *i = log_inc_of(l, id.inc);
	const struct dot made = {id.inc, id.op};

	if (inode_derived(id))
		return true;
	if (i && !i->borrowed && vector_get(vec, id.inc) >= i->applied)
		return true; /* as a rule: it had all that is known of that log */
	return saw_dot(l, b, vec, made) || !log_applied_dot(l, made);
}

/*
 * Likewise of the version whose copy it promotes, which would stay a head and be shown with the
 * liar's bytes.  What it says of its own device's is its own affair; and where lives have split, or
 * of a copy, an honest one may not know the dot of a record.
 */
static bool knew_version(struct log *l, const struct bundle *b, const struct record *r)
{
	const struct dot version = r->ino.origin.dot;
	const struct log_inc *i = log_inc_of(l, version.inc);

	return saw_dot(l, b, r->vec, version) || version.inc == b->head.inc ||
	       bundle_tells(&b->head, version.inc) || inode_derived(r->ino.origin_inode) ||
	       log_split_at(l, version.inc) ||
	       (i && i->trunk.inc && saw(l, b, r->vec, (struct where){i->inc, 1}));
}

/*
 * A liar may name what it has not seen.  Members who have it by chance would apply the record, and
 * those who get it later would not: so nobody does.  An origin's vector must not be folded, because
 * nothing makes the record wait for that generation.
 */
bool log_dots_known(struct log *l, const struct bundle *b, const struct record *r)
{
	const struct rec_inode *n = &r->ino;
	const struct rec_link *k = &r->link;

	/* The view accepts other kinds whether or not it has the inode, so all members must. */
	if (r->kind < REC_INODE || r->kind > REC_DISCARD)
		return true;
	if (r->kind == REC_INODE)
		return (!n->has_birth || knew(l, b, r->vec, n->birth.parent)) &&
		       (!n->has_origin ||
			(!vector_generation(n->origin.vec) && knew(l, b, r->vec, n->origin_inode) &&
			 knew_version(l, b, r)));
	if (!knew(l, b, r->vec, r->inode))
		return false;
	return r->kind != REC_LINK || ((!k->has_place || knew(l, b, r->vec, k->place.parent)) &&
				       (!k->has_prev || knew(l, b, r->vec, k->prev.parent)));
}

struct cover {
	struct log *log;
	const struct bundle *own; /* the future bundle of the record */
	bool (*is_pending)(void *arg, struct dot dot);
	void *arg;
	const struct vector *vec; /* owned; NULL after an allocation has failed */
};

/* Find a bundle that carried a dot.  Prefer the branch that this device wrote, because the bundle
 * in another branch may have changes that it has not seen. */
static bool find_carrier(struct log *l, struct dot dot, struct where *ret)
{
	struct where other;

	if (!log_dots_find(l, dot, ret))
		return false;
	for (uint32_t k = 0; ret->inc != l->own_branch && log_also(l, dot, k, &other); k++)
		if (other.inc == l->own_branch)
			*ret = other;
	return true;
}

/* Add the bundle that carried a dot, with the trunks of its branch. */
static void cover_dot(struct cover *c, struct dot dot)
{
	struct where in;

	if (!c->vec || !find_carrier(c->log, dot, &in) || saw_dot(c->log, c->own, c->vec, dot) ||
	    c->is_pending(c->arg, dot))
		return;
	while (c->vec && vector_get(c->vec, in.inc) < in.seq) {
		const struct log_inc *i = log_inc_of(c->log, in.inc);
		const struct vector *more = vector_with(c->vec, in.inc, in.seq);

		vector_unref(c->vec);
		c->vec = more;
		in = i ? i->trunk : (struct where){0, 0};
	}
}

static void cover_inode(struct cover *c, struct inode_id id)
{
	if (!inode_derived(id))
		cover_dot(c, (struct dot){id.inc, id.op});
}

static void cover_record(struct cover *c, const struct record *r)
{
	/* Versions come first, because they tell best which branch the author had. */
	for (uint32_t k = 0; r->kind == REC_CONTENT && k < r->content.bases_count; k++)
		cover_dot(c, r->content.bases[k]);
	if (r->kind == REC_INODE && r->ino.has_origin) {
		cover_dot(c, r->ino.origin.dot);
		cover_inode(c, r->ino.origin_inode);
	}
	if (r->kind == REC_INODE && r->ino.has_birth)
		cover_inode(c, r->ino.birth.parent);
	if (r->kind != REC_INODE)
		cover_inode(c, r->inode);
	if (r->kind == REC_LINK && r->link.has_place)
		cover_inode(c, r->link.place.parent);
	if (r->kind == REC_LINK && r->link.has_prev)
		cover_inode(c, r->link.prev.parent);
}

/*
 * A record that is older than a load has a vector in terms of the logs before it.  The base may
 * have the same records in other bundles, or in a branch of which this device cannot tell that it
 * held it.  Such a branch may go on after the base.
 */
const struct vector *log_dots_cover(struct log *l, const struct record *r,
				    bool (*is_pending)(void *arg, struct dot dot), void *arg)
{
	const struct bundle own = {.head.inc = l->current};
	struct cover c = {l, &own, is_pending, arg,
			  r->vec ? vector_ref(r->vec) : vector_new(NULL, 0)};

	if (!log_dots_known(l, &own, r))
		cover_record(&c, r);
	return c.vec;
}

enum err log_dots_load(struct log *l)
{
	static const uint8_t first[] = {TABLE_AGAIN};
	struct bytes key, value;
	enum err e = kv_next_in(l->kv, BYTES_OF(first), 1, false, &key, &value);

	l->again = !e;
	return e == ERR_NOENT ? ERR_OK : e;
}

bool log_base_has_dot(struct log *l, struct dot dot)
{
	struct where in;
	bool found = log_dots_find(l, dot, &in);

	for (uint32_t k = 0; found && !log_base_has(l, in); k++)
		found = log_also(l, dot, k, &in);
	return found;
}
