// SPDX-License-Identifier: MIT
/*
 * log.c - bundles of every incarnation, in causal order: see log.h
 *
 * On the path of a remote change: node hands a verified and opened bundle to log_take(); here it
 * is judged, put in order and fed to the view record by record; its raw bytes go into the journal
 * with the same step, so that replay meets it at the same place.
 *
 * I1  incs is sorted by number; held has every incarnation with its seq, applied with its applied
 * I2  seen is applied without the current incarnation
 * I3  a waiting bundle is neither held nor the next that could be
 * I4  an incarnation belongs to the device that its number was computed from.  What another
 *     member's records claim never keeps a log from going on: members who heard of it in another
 *     order would judge otherwise, and wait for ever for what the others have applied
 */
#include "base/room.h"
#include "replica/oplog/log_base.h"
#include "replica/oplog/log_ended.h"
#include "replica/oplog/log_impl.h"
#include "replica/tree/history/history.h"
#include "replica/tree/pages/snapshot.h"

struct log *log_new(struct kv *kv, struct view *view, const struct folder_id *folder)
{
	struct log *l = calloc(1, sizeof(*l));

	if (!l)
		return NULL;
	l->kv = kv;
	l->view = view;
	l->folder = *folder;
	l->arrivals = 1;
	return l;
}

void log_free(struct log *l)
{
	if (!l)
		return;
	for (uint32_t k = 0; k < l->waiting_count; k++)
		bundle_free(l->waiting[k]);
	log_accept_fini(l);
	log_fork_fini(l);
	log_base_fini(l);
	ended_unref(l->ended);
	vector_unref(l->refused);
	free(l->waiting);
	free(l->incs);
	free(l->expected);
	free(l);
}

/* ---- incarnations ---- */

const struct log_inc *log_find(const struct log *l, uint64_t inc)
{
	return log_inc_of(l, inc);
}

static enum err inc_add(struct log *l, const struct log_inc *new, struct log_inc **ret)
{
	if (l->incs_count >= LOG_INCARNATIONS_MAX)
		return fail(ERR_FULL);
	struct log_inc *p = room_for_one(l->incs, l->incs_count, &l->incs_room, sizeof(*p));
	if (!p)
		return fail(ERR_NOMEM);
	l->incs = p;
	uint32_t k = log_incs_position(l, new->inc);
	memmove(l->incs + k + 1, l->incs + k, (l->incs_count - k) * sizeof(*l->incs));
	l->incs[k] = *new;
	l->incs_count++;
	l->incs_news = true;
	*ret = &l->incs[k];
	return ERR_OK;
}

/* I1 */
static enum err note_held(struct log *l, struct where in)
{
	struct vector *held = vector_with(l->held, in.inc, in.seq);

	if (!held)
		return fail(ERR_NOMEM);
	vector_unref(l->held);
	l->held = log_ended_bind(l, held);
	return ERR_OK;
}

/* I1, I2 */
static enum err note_applied(struct log *l, struct where in)
{
	struct vector *applied = vector_with(l->applied, in.inc, in.seq);
	struct vector *seen =
		in.inc == l->current ? vector_ref(l->seen) : vector_with(l->seen, in.inc, in.seq);

	if (!applied || (!seen && in.inc != l->current)) {
		vector_unref(applied);
		vector_unref(seen);
		return fail(ERR_NOMEM);
	}
	vector_unref(l->applied);
	vector_unref(l->seen);
	l->applied = log_ended_bind(l, applied);
	l->seen = log_ended_bind(l, seen);
	return ERR_OK;
}

struct passed { /* a bundle that is held from now on */
	struct where in;
	struct hash hash;
	const struct vector *vec; /* borrowed */
};

/* Its log is so much longer. */
static enum err inc_went_on(struct log *l, struct log_inc *i, const struct passed *p)
{
	i->seq = p->in.seq;
	i->last = p->hash;
	vector_ref(p->vec);
	vector_unref(i->vec);
	i->vec = p->vec;
	enum err e = log_raise(&i->top, p->vec);
	if (!e)
		e = log_inc_store(l, i);
	return e ? e : note_held(l, p->in);
}

/* An applied bundle's dots; incarnations whose dots another's bundle carries are marked. */
static enum err note_dots(struct log *l, const struct log_dots *d)
{
	enum err e = log_dots_note(l, TABLE_DOTS, d);

	for (uint32_t k = 0; k < d->count && !e; k++)
		e = log_dots_carried(l, d->at[k].inc, d->in.inc);
	return e;
}

/* So much of it is applied: the next bundle, too. */
static enum err inc_applied(struct log *l, struct log_inc *i)
{
	i->applied++;
	enum err e = log_inc_store(l, i);
	return e ? e : note_applied(l, (struct where){i->inc, i->applied});
}

enum err log_inc_import(struct log *l, const struct log_inc *i)
{
	const struct where last = {i->inc, i->seq};
	struct log_inc *added;
	enum err e = inc_add(l, i, &added);

	if (e)
		return e;
	added->applied = i->seq;
	added->vec = vector_ref(i->vec);
	added->top = vector_ref(i->vec);
	e = log_inc_store(l, added);
	if (!e)
		e = note_held(l, last);
	return e ? e : note_applied(l, last);
}

/* A replay has reached the start of an own incarnation that the base has. */
static enum err resume(struct log *l, uint64_t inc)
{
	const struct vector *seen = vector_with(l->applied, inc, 0);

	if (!seen)
		return fail(ERR_NOMEM);
	l->current = inc;
	l->life = l->life ? l->life : inc;
	vector_unref(l->seen);
	l->seen = seen;
	return ERR_OK;
}

enum err log_begin(struct log *l, const struct device_id *device, uint64_t nonce,
		   struct where follows)
{
	while (log_renamed(l, &follows))
		;
	struct log_inc new = {.nonce = nonce, .device = *device, .follows = follows};
	struct log_inc *i;

	new.inc = hash_incarnation(&l->folder, device, nonce);
	new.depth = log_incs_depth(l, device, follows);
	if (log_inc_of(l, new.inc))
		return l->base.was_set ? resume(l, new.inc) : fail(ERR_EXIST);
	enum err e = inc_add(l, &new, &i);
	if (!e)
		e = log_inc_store(l, i);
	if (e)
		return e;
	log_weigh(l, i);
	l->current = new.inc;
	l->life = l->life ? l->life : new.inc;
	vector_unref(l->seen);
	l->seen = vector_ref(l->applied);
	return ERR_OK;
}

uint64_t log_current(const struct log *l)
{
	return l->current;
}

bool log_is_own(struct log *l, uint64_t inc, const struct device_id *self)
{
	struct device_id d;

	return log_device(l, inc, &d) && device_equal(&d, self);
}

const struct vector *log_held(const struct log *l)
{
	return l->held;
}

const struct vector *log_applied(const struct log *l)
{
	return l->applied;
}

const struct vector *log_seen(const struct log *l)
{
	return l->seen;
}

uint64_t log_waiting(const struct log *l)
{
	return l->waiting_count;
}

/* ---- hooks of the view ---- */

bool log_line(void *arg, struct where a, struct where b)
{
	struct log *l = arg;

	for (int k = 0; k < 2 && a.inc != b.inc; k++) {
		const struct log_inc *i = log_inc_of(l, k ? a.inc : b.inc);
		view_spend(l->view, i ? 8 * i->depth : 0);
	}
	return a.inc == b.inc || log_incs_will_descend(l, a.inc, b) ||
	       log_incs_will_descend(l, b.inc, a);
}

/* ---- own bundles ---- */

/* The vector of the bundle: its delta laid over that of the one before.  Both are sorted: one pass,
 * for either may have thousands of entries. */
static enum err whole_vector(const struct log_inc *i, const struct vector *delta,
			     const struct vector **ret)
{
	const struct vector *old = i ? i->vec : NULL;
	uint32_t rest = old ? old->count : 0, more = delta ? delta->count : 0, n = 0;

	if (!more) {
		*ret = vector_ref(old);
		return ERR_OK;
	}
	struct where *at = malloc(((size_t)rest + more) * sizeof(*at));
	if (!at)
		return fail(ERR_NOMEM);
	for (uint32_t a = 0, b = 0; a < rest || b < more;) {
		if (b == more || (a < rest && old->at[a].inc < delta->at[b].inc)) {
			at[n++] = old->at[a++];
			continue;
		}
		a += a < rest && old->at[a].inc == delta->at[b].inc;
		if (delta->at[b].seq != LOG_DELTA_GONE)
			at[n++] = delta->at[b];
		b++;
	}
	const struct vector *v = vector_new(at, n);
	free(at);
	if (!v)
		return fail(ERR_NOMEM);
	*ret = v;
	return ERR_OK;
}

/* The incarnation that a bundle is placed in.  Whose it is shows in its number; a dot is a mere
 * claim (I4).  A branch is bound by what binds its trunk. */
static enum err inc_placed(struct log *l, const struct log_inc *shown, const struct log_placed *p,
			   struct log_inc **ret)
{
	const struct log_inc *trunk = log_inc_of(l, p->trunk.inc);
	struct log_inc new = {.inc = p->in.inc, .trunk = p->trunk};
	enum err e = ERR_OK;

	if (trunk)
		new.born = trunk->born;
	*ret = log_inc_of(l, new.inc);
	new.borrowed = !*ret && log_device(l, new.inc, &new.device); /* I2 of log_dots.c */
	if (!*ret)
		e = inc_add(l, &new, ret);
	if (e)
		return e;
	(*ret)->nonce = shown->nonce;
	(*ret)->device = shown->device;
	if (p->in.seq == 1) {
		(*ret)->follows = p->follows;
		(*ret)->trunk = p->trunk;
		(*ret)->depth =
			log_incs_depth(l, &shown->device, p->trunk.inc ? p->trunk : p->follows);
	}
	return p->trunk.inc ? log_fork_taken(l, p) : ERR_OK;
}

static enum err own_placed(struct log *l, const struct log_own *o, const struct log_placed *p,
			   const struct vector *vec)
{
	const struct log_inc shown = {.device = o->head->device, .nonce = o->head->nonce};
	struct log_inc *i;
	uint64_t number = l->arrivals;
	enum err e = inc_placed(l, &shown, p, &i);

	if (!e)
		e = log_arrive(l, p->in, &o->hash, o->raw_at, o->raw_len);
	if (e)
		return e;
	if (p->in.seq == 1 && !p->trunk.inc)
		i->born = o->head->roster;
	i->most_t = MAX(i->most_t, o->most_t);
	e = inc_went_on(l, i, &(struct passed){p->in, o->hash, vec});
	if (e)
		return e;
	const struct log_dots dots = {o->ops, o->count, p->in};
	const bool is_accepted =
		p->in.seq <= log_allowed(l, i) && log_causes_applied(l, i, p->in.seq, vec);
	e = log_dots_own(l, &dots, is_accepted);
	if (e)
		return e;
	if (is_accepted) {
		/* A rebuild leaves out the unpublished records of a limited incarnation.  In a
		 * restored store, their bundle may still be within the limit. */
		if (!l->own_shown)
			log_unsettle(l);
		e = note_dots(l, &dots);
		if (!e)
			e = log_base_note(l, p->in, vec);
		return e ? e : inc_applied(l, log_inc_of(l, p->in.inc));
	}
	if (l->own_shown) /* its records are in the view */
		log_unsettle(l);
	return log_set_aside(l, &(struct log_unapplied){p->in, number, o->raw_len, vec});
}

enum err log_own(struct log *l, const struct log_own *o)
{
	struct log_placed p;
	const struct vector *vec = NULL;
	enum err e = log_fork_place(l, o->head, &o->hash, &p);

	bool later = log_fork_pending(l);
	if (e == ERR_AGAIN || e == ERR_EXIST || e == ERR_FORGED)
		return later ? ERR_OK : fail(ERR_DAMAGED);
	if (e)
		return e;
	const struct log_inc *i = log_inc_of(l, p.in.inc);
	if (p.in.seq != (i ? i->seq : 0) + 1) {
		vector_unref(p.delta);
		return later ? ERR_OK : fail(ERR_DAMAGED);
	}
	if (!l->forks_count)
		vec = vector_ref(o->vec);
	else
		e = whole_vector(p.before, p.delta, &vec);
	if (!e)
		e = own_placed(l, o, &p, log_ended_bind(l, vec));
	vector_unref(vec);
	vector_unref(p.delta);
	return e;
}

/* ---- others' bundles ---- */

/*
 * What stands between a bundle and its turn: ERR_OK nothing, and then p and vec are the caller's;
 * ERR_AGAIN something missing; ERR_EXIST known already; ERR_FORGED.
 */
static enum err turn(struct log *l, const struct bundle *b, struct log_placed *p,
		     const struct vector **vec)
{
	enum err e = log_fork_place(l, &b->head, &b->hash, p);

	if (e)
		return e;
	const struct log_inc *i = log_inc_of(l, p->in.inc);
	uint64_t have = i ? i->seq : 0;
	static const struct hash none;
	if (p->in.seq != have + 1)
		e = ERR_AGAIN;
	if (!e && !p->trunk.inc &&
	    memcmp(&b->head.prev, have ? &i->last : &none, sizeof(none)) != 0) {
		log_doubts(l, (struct where){p->in.inc, have});
		e = fail(ERR_FORGED);
	}
	if (!e && vector_get(l->held, p->follows.inc) < p->follows.seq) /* of the first alone */
		e = ERR_AGAIN;
	if (!e)
		e = whole_vector(p->before, p->delta, vec);
	if (!e && !vector_covers(l->held, log_ended_bind(l, *vec))) {
		vector_unref(*vec);
		e = ERR_AGAIN;
	}
	if (e)
		vector_unref(p->delta);
	return e;
}

/*
 * Return true if a record changes an inode that has not been created here.  The view would ignore
 * these two kinds, as it does for an inode that it has collected, and their dots would count.  A
 * member that has the inode refuses them, because their author cannot have seen it.
 */
static bool precedes_its_inode(struct log *l, const struct record *r)
{
	struct stamp born;

	return (r->kind == REC_ATTR || r->kind == REC_DISCARD) && !inode_derived(r->inode) &&
	       view_born(l->view, r->inode, &born) == ERR_NOENT &&
	       !log_applied_dot(l, (struct dot){r->inode.inc, r->inode.op});
}

/*
 * Return true if this device has yet to publish a record, and the tree shows such records.  A
 * rebuild asks the live log, because the journal may go on with a rejected bundle of the record.
 */
static bool is_pending(struct log *l, struct dot dot)
{
	const struct log_rules *rules = l->live ? &l->live->rules : &l->rules;

	if (!rules->pending || !rules->pending(rules->arg, dot))
		return false;
	return l->live ? !l->targets.own_ended : l->own_shown || !log_own_limited(l);
}

/* One record; s: of its bundle. */
static enum err apply_record(struct log *l, struct bundle *b, struct record *r, struct log_span *s)
{
	enum err e = ERR_OK;

	if (!log_dots_known(l, b, r) || precedes_its_inode(l, r))
		return ERR_MALFORMED;
	if (log_dots_applied(l, s, r->dot)) {
		l->base.is_suspect = true;
		return log_dots_again(l, r);
	}
	/*
	 * Our own, which is in no bundle here: another life of this device has published it.  It
	 * goes out in a bundle of ours all the same: what was written over it here had seen it, and
	 * that shows in no vector.
	 */
	if (is_pending(l, r->dot)) {
		e = log_dots_again(l, r);
		r->in = (struct where){l->current, 0}; /* as when the view got it, if it did */
	}
	if (!e)
		e = view_apply(l->view, r);
	const enum err kept = e == ERR_MALFORMED ? history_skip(l->view, r) : ERR_OK;

	return kept ? kept : e;
}

/* Return true if the tree lacks the directory in which a record puts a name. */
static bool lacks_directory(struct log *l, const struct record *r)
{
	struct stamp born;

	return r->kind == REC_LINK && r->link.has_place &&
	       !inode_equal(r->link.place.parent, INODE_ROOT) &&
	       view_born(l->view, r->link.place.parent, &born) == ERR_NOENT;
}

/* *undone: it took too much.  Whose its lives are stays known. */
static enum err apply_records(struct log *l, struct step *s, struct bundle *b,
			      const struct vector *vec, bool *undone)
{
	const uint64_t allowance = log_allowance(l, b), began = view_work(l->view);
	struct dot *at = malloc(MAX(b->count, 1u) * sizeof(*at));
	struct log_dots dots = {at, 0, {b->head.inc, b->head.seq}};
	const uint64_t inc = hash_incarnation(&l->folder, &b->head.device, b->head.nonce);
	struct log_span span = {0};
	uint32_t bad = 0;
	bool lost = false, stray = false, is_doubtful = false;
	enum err e = at ? ERR_OK : fail(ERR_NOMEM);

	(void)view_doubtful(l->view);
	(void)snapshot_take_revival(l->view);
	l->records += b->count;
	if (allowance != UINT64_MAX)
		view_try(l->view, allowance);
	for (uint32_t k = 0; k < b->count && !e; k++) {
		b->records[k].in = dots.in;
		b->records[k].vec = vec;
		/* A translated record points to memory that the next translation frees. */
		struct record translated = b->records[k], *r = &translated;
		e = log_dots_may(l, b, inc, r->dot) ? log_fork_record(l, b, r) : ERR_MALFORMED;
		b->records[k].dot = r->dot; /* for log_dots_undone() */
		if (!e)
			e = apply_record(l, b, r, &span);
		if (!e) /* what is not applied leaves its dot to whose it is */
			at[dots.count++] = r->dot;
		bad += e == ERR_MALFORMED; /* the same on every member: skipped, the log goes on */
		lost |= e == ERR_MALFORMED && (r->kind == REC_INODE || r->kind == REC_LINK);
		is_doubtful |= view_doubtful(l->view);
		lost |= !e && is_doubtful && lacks_directory(l, r);
		e = e == ERR_MALFORMED ? ERR_OK : e;
	}
	if (allowance != UINT64_MAX) {
		enum err e2 = log_tried(l, s, b, began, undone);
		e = e2 || *undone ? e2 : e;
	}
	if (!e && l->replaying && l->came == LOG_CAME_OWN)
		e = log_dots_own(l, &dots, true);
	if (!e && !*undone)
		e = note_dots(l, &dots);
	free(at);
	l->base.is_suspect = (snapshot_take_revival(l->view) || l->base.is_suspect) && !*undone;
	if (!e && is_doubtful && !*undone)
		e = log_look_back(l, s, b, lost, &stray);
	stray |= l->stray; /* the bundle may build on one that waits for the rebuild */
	if (!e && bad && !stray && !*undone && !s->replaying)
		step_report(s, true,
			    "skipped changes that refer to files that do not exist (batch "
			    "%016llx.%llu, count %u)",
			    (unsigned long long)b->head.inc, (unsigned long long)b->head.seq, bad);
	return e;
}

/* Whether a bundle that is held now is to be applied: its turn has come there, too, and nothing
 * speaks against it. */
static bool accepted(struct log *l, const struct log_inc *i, const struct passed *p)
{
	const bool told = l->replaying && !l->rebuilding; /* by the journal */

	if ((told && l->came == LOG_CAME_HELD) || !log_causes_applied(l, i, p->in.seq, p->vec))
		return false;
	return told || p->in.seq <= log_allowed(l, i);
}

/* Whether it is held only until the view is made again: then nobody looks at it any more. */
static bool goes_later(struct log *l, const struct log_inc *i, uint64_t seq)
{
	return !l->replaying && log_fork_open(l, i) && seq <= log_allowed(l, i);
}

/* The bundle's head in terms of branches, from now on. */
static void place(struct bundle *b, const struct log_placed *p)
{
	b->head.inc = p->in.inc;
	b->head.seq = p->in.seq;
	b->head.follows = p->follows;
}

static uint64_t most_t(const struct bundle *b)
{
	uint64_t t = 0;

	for (uint32_t k = 0; k < b->count; k++)
		t = MAX(t, b->records[k].t);
	return t;
}

struct taken {
	const struct log_placed *placed;
	const struct vector *vec;
	uint64_t raw_at;
	bool may_wait; /* it has come from a peer */
};

static enum err hold_records(struct log *l, struct bundle *b, const struct passed *p)
{
	enum err e = ERR_OK;

	for (struct record *r = b->records; r < b->records + b->count && !e; r++) {
		r->in = p->in;
		r->vec = p->vec;
		e = history_hold(l->view, r);
	}
	return e;
}

static enum err hold(struct log *l, struct step *s, struct bundle *b, const struct taken *t)
{
	const struct passed p = {t->placed->in, b->hash, t->vec};
	const struct log_inc shown = {.device = b->head.device, .nonce = b->head.nonce};
	uint64_t number = l->arrivals, raw_at = t->raw_at, t_most = most_t(b);
	struct log_inc *i;
	size_t mark = 0;
	enum err e = s->replaying ? ERR_OK : log_incs_room(l, b, t->placed);

	if (!e)
		e = inc_placed(l, &shown, t->placed, &i);
	if (e)
		return e;
	if (p.in.seq == 1 && !t->placed->trunk.inc)
		i->born = b->head.roster;
	if (p.in.seq == 1)
		log_weigh(l, i);
	bool go = accepted(l, i, &p), held = !go;
	if (go && t->may_wait && log_base_defers(l, p.in.inc, p.vec)) {
		log_unsettle(l);
		return ERR_AGAIN;
	}
	place(b, t->placed);
	if ((go || goes_later(l, i, p.in.seq)) && l->rules.look && !s->replaying)
		e = l->rules.look(l->rules.arg, s, b, &held);
	if (e)
		return e;
	go = go && !held;
	if (!go && (l->unapplied_count >= LOG_HELD_MAX ||
		    l->unapplied_bytes + b->raw_len > LOG_HELD_BYTES_MAX)) {
		l->crowded = true;
		return fail(ERR_FULL); /* it will be sent again */
	}
	struct wr *w = step_entry(s, go ? J_BUNDLE : J_HELD, &mark);
	if (w) {
		raw_at = s->journal_at + w->len;
		wr_raw(w, b->raw, b->raw_len);
		step_entry_end(s, mark);
	}
	i->most_t = MAX(i->most_t, t_most);
	e = inc_went_on(l, i, &p);
	if (!e && go)
		e = log_dots_lives(l, b);
	if (!e)
		e = log_arrive(l, p.in, &b->hash, raw_at, (uint32_t)b->raw_len);
	bool undone = false;
	if (!e && go)
		e = apply_records(l, s, b, p.vec, &undone);
	if (undone && w)
		step_entry_is(s, mark, J_HELD);
	if (!e && (!go || undone))
		e = hold_records(l, b, &p);
	if (!e && (!go || undone))
		return log_set_aside(
			l, &(struct log_unapplied){p.in, number, (uint32_t)b->raw_len, p.vec});
	if (!e)
		e = log_base_note(l, p.in, p.vec);
	return e ? e : inc_applied(l, log_inc_of(l, p.in.inc));
}

/* What a waiting bundle takes: compressed, it may be thousands of times larger than it came. */
static size_t wait_bytes(const struct bundle *b)
{
	struct seal_info info;

	if (seal_peek(b->head.body, &info))
		return b->raw_len;
	return b->raw_len + 2 * (size_t)info.plain_len + b->count * sizeof(b->records[0]);
}

/* What nobody vouches for yet gets a quarter of the table. */
static enum err wait(struct log *l, struct bundle *b, bool judged)
{
	unsigned part = judged ? 1 : 4;

	if (l->waiting_count >= LOG_WAITING_MAX / part ||
	    l->waiting_bytes + wait_bytes(b) > LOG_WAITING_BYTES_MAX / part)
		return fail(ERR_FULL);
	for (uint32_t k = 0; k < l->waiting_count; k++)
		if (memcmp(&l->waiting[k]->hash, &b->hash, sizeof(b->hash)) == 0)
			return ERR_EXIST;
	struct bundle **p =
		room_for_one(l->waiting, l->waiting_count, &l->waiting_room, sizeof(*p));
	if (!p)
		return fail(ERR_NOMEM);
	l->waiting = p;
	l->waiting[l->waiting_count++] = b;
	l->waiting_bytes += wait_bytes(b);
	return ERR_OK;
}

/* ERR_OK: held and freed.  ERR_AGAIN: its turn has not come; the bundle is still the caller's.
 * Anything else: freed. */
static enum err try_hold(struct log *l, struct step *s, const struct log_judge *j, struct bundle *b,
			 uint64_t raw_at)
{
	const struct vector *vec = NULL;
	struct log_placed p;
	enum err e = turn(l, b, &p, &vec);

	if (e == ERR_AGAIN)
		return e;
	if (!e) {
		e = j && !s->replaying ? j->may(j->arg, b) : ERR_OK;
		if (!e)
			e = hold(l, s, b, &(struct taken){&p, vec, raw_at, j && !s->replaying});
		vector_unref(vec);
		vector_unref(p.delta);
		if (e == ERR_AGAIN)
			return e;
	}
	bundle_free(b);
	return e;
}

enum err log_take(struct log *l, struct step *s, const struct log_judge *j, struct bundle *take,
		  enum log_verdict *ret)
{
	const struct where in = {take->head.inc, take->head.seq};

	if (log_incs_goes_on(l, take)) {
		bundle_free(take);
		*ret = LOG_WAITS;
		return ERR_OK;
	}
	enum err e = try_hold(l, s, j, take, 0);

	if (e == ERR_AGAIN) {
		enum err may = j ? j->may(j->arg, take) : ERR_OK;
		e = may && may != ERR_AGAIN ? may : log_incs_want(l, take->head.delta);
		if (!e)
			e = wait(l, take, !may);
		if (e)
			bundle_free(take);
		*ret = LOG_WAITS;
		if (e == ERR_FULL) /* it will be sent again: see spread.c */
			e = ERR_OK;
		return e == ERR_EXIST ? ERR_OK : e;
	}
	*ret = e == ERR_EXIST ? LOG_KNOWN : e == ERR_FULL ? LOG_WAITS : LOG_APPLIED;
	if (!e && vector_get(l->applied, in.inc) < in.seq)
		*ret = LOG_HELD;
	return e == ERR_EXIST || e == ERR_FULL ? ERR_OK : e;
}

enum err log_replay(struct log *l, struct step *s, struct bundle *take, uint64_t raw_at,
		    enum log_came how)
{
	enum err e = log_fork_recall(l, take);

	if (e) {
		bundle_free(take);
		return e;
	}
	l->replaying = true;
	l->came = how;
	e = try_hold(l, s, NULL, take, raw_at);
	l->replaying = false;
	if (e == ERR_AGAIN)
		bundle_free(take);
	if (e != ERR_AGAIN && e != ERR_EXIST && e != ERR_FORGED)
		return e;
	if (l->base.was_set && !log_fork_pending(l))
		return ERR_OK; /* the base has it, or has ended its branch */
	/* It is fed again when the fork is known from the start. */
	l->partial = l->rebuilding;
	return log_fork_pending(l) ? ERR_OK : fail(ERR_DAMAGED);
}

enum err log_ready(struct log *l, struct step *s, const struct log_judge *j, bool *more)
{
	*more = false;
	for (uint32_t k = 0; k < l->waiting_count; k++) {
		struct bundle *b = l->waiting[k];
		size_t len = wait_bytes(b);
		enum err e = try_hold(l, s, j, b, 0);
		if (e == ERR_AGAIN)
			continue;
		l->waiting[k] = l->waiting[--l->waiting_count];
		l->waiting_bytes -= len;
		l->crowded &= l->waiting_count > 0;
		if (e == ERR_NOMEM || e == ERR_IO)
			return e;
		if (e == ERR_OK) {
			*more = true;
			return ERR_OK;
		}
		k--; /* a known or refused one is gone; look at what took its place */
	}
	return ERR_OK;
}

void log_drop_waiting(struct log *l, bool (*drops)(void *arg, const struct bundle *b), void *arg)
{
	for (uint32_t k = l->waiting_count; k-- > 0;) {
		struct bundle *b = l->waiting[k];

		if (!drops(arg, b))
			continue;
		l->waiting[k] = l->waiting[--l->waiting_count];
		l->waiting_bytes -= wait_bytes(b);
		bundle_free(b);
	}
	l->crowded &= l->waiting_count > 0;
}

/* ---- after a start ---- */

static enum err load_inc(void *arg, struct bytes key, struct bytes value)
{
	struct log *l = arg;
	struct rd rk = {.at = key.at + 1, .end = key.at + key.len};
	struct rd r = rd_of(value);
	struct log_inc new = {.inc = rd_be64(&rk)};
	struct vector *vec = NULL, *top = NULL;
	struct log_inc *i;

	rd_copy(&r, new.device.b, sizeof(new.device.b));
	new.nonce = rd_u64(&r);
	new.follows.inc = rd_u64(&r);
	new.follows.seq = rd_u64(&r);
	new.trunk.inc = rd_u64(&r);
	new.trunk.seq = rd_u64(&r);
	new.depth = rd_u32(&r);
	new.most_t = rd_u64(&r);
	new.seq = rd_u64(&r);
	new.applied = rd_u64(&r);
	rd_copy(&r, new.last.b, HASH_LEN);
	rd_copy(&r, new.born.b, HASH_LEN);
	enum err e = vector_decode(&r, &vec);
	new.borrowed = !e && rd_u8(&r);
	if (!e && rd_u8(&r))
		top = vector_ref(vec);
	else if (!e)
		e = vector_decode(&r, &top);
	if (e || !rd_done(&r) || new.applied > new.seq) {
		vector_unref(vec);
		vector_unref(top);
		return fail(ERR_DAMAGED);
	}
	new.vec = vec;
	new.top = top;
	e = inc_add(l, &new, &i);
	if (e) {
		vector_unref(vec);
		vector_unref(top);
	}
	if (!e && new.seq)
		e = note_held(l, (struct where){new.inc, new.seq});
	return e || !new.applied ? e : note_applied(l, (struct where){new.inc, new.applied});
}

static enum err load_arrival(struct log *l, struct where in)
{
	struct step_key k;
	struct bytes value;

	step_key_init(&k, TABLE_BUNDLE);
	step_key_u64(&k, in.inc);
	step_key_u64(&k, in.seq);
	enum err e = kv_get(l->kv, step_key_view(&k), &value);
	if (e)
		return e == ERR_NOENT ? fail(ERR_DAMAGED) : e;
	struct rd r = rd_of(value);
	uint64_t number = rd_u64(&r);
	l->arrivals = MAX(l->arrivals, number + 1);
	return ERR_OK;
}

enum err log_load(struct log *l, uint64_t current, uint64_t life)
{
	static const uint8_t rows[] = {TABLE_LOG};

	l->current = current; /* before the first note_applied(): I2 */
	l->life = life;
	enum err e = kv_each(l->kv, BYTES_OF(rows), load_inc, l);
	for (uint32_t k = 0; k < l->incs_count && !e; k++) /* the last arrival is some log's last */
		if (l->incs[k].seq)
			e = load_arrival(l, (struct where){l->incs[k].inc, l->incs[k].seq});
	if (!e)
		e = log_arrivals_load(l);
	if (!e)
		e = log_base_load(l);
	if (!e)
		e = log_dots_load(l);
	if (!e)
		e = log_split_load(l);
	if (!e)
		e = log_fork_load(l);
	if (!e)
		e = view_is_stray(l->view, &l->stray);
	l->own_shown = true; /* if there are any */
	return e ? e : log_load_unapplied(l);
}
