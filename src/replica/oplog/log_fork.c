// SPDX-License-Identifier: MIT
/*
 * log_fork.c - a device that gives one number to two bundles: both branches are kept
 *
 * An honest device does when its store was copied, or put back, and both lives write before they
 * hear of each other (node_start.c); a modified program may, to show different readers different
 * trees.  Both bundles are signed by it, so whoever holds both has the proof; it spreads as bundles
 * do.  The log ends at the last bundle that both go on from, and each branch becomes an incarnation
 * of its own, numbered by its first bundle, that follows the trunk: what the branches say is merged
 * like what any two devices say, and where it contradicts itself there are conflict copies.  Which
 * branches there are is a function of the bundles held.
 *
 * Whoever wrote before the fork was known means the branch it held.  The tags in its bundle tell
 * which: its vector is translated when it is read.  Where both branches gave one dot to different
 * records (log_split.c) so are the ids in its records, and those of the branches themselves.  An id
 * stays as it is if the record that made it came in the trunk; a stamp, if it is no later than the
 * trunk's last.
 *
 * When a fork is found the view is made again (log_accept.c); until then the branch held is taken
 * for the log as before, and what goes on from the other waits.
 *
 * I1  forks has a row for each, and at most one fork for each log: the earliest
 */
#include "base/hash.h"
#include "base/room.h"
#include "replica/oplog/log_base.h"
#include "replica/oplog/log_impl.h"

static bool tag_equal(struct bundle_tag a, struct bundle_tag b)
{
	return memcmp(&a, &b, sizeof(a)) == 0;
}

/* ---- the forks known ---- */

uint32_t log_forks(const struct log *l)
{
	return l->forks_count;
}

const struct log_fork *log_fork_at(const struct log *l, uint32_t k)
{
	assert(k < l->forks_count);
	return &l->forks[k];
}

/* Whether the view stands at its branches: then its trunk has ended. */
static bool parted(const struct log *l, const struct log_fork *f)
{
	const struct log_inc *i = log_inc_of(l, f->at.inc);

	return !i || i->seq <= f->at.seq;
}

bool log_fork_pending(const struct log *l)
{
	for (uint32_t k = 0; k < l->forks_count; k++)
		if (!parted(l, &l->forks[k]))
			return true;
	return false;
}

bool log_fork_since(const struct log *l, const struct vector *vec)
{
	for (uint32_t k = 0; k < l->forks_count; k++)
		if (parted(l, &l->forks[k]) &&
		    vector_get(vec, l->forks[k].at.inc) > l->forks[k].at.seq)
			return true;
	return false;
}

struct vector *log_held_as_one(const struct log *l)
{
	struct vector *v = vector_ref(l->held);

	for (uint32_t k = 0; k < l->forks_count && (v || !l->held); k++) {
		struct vector *more = vector_with(v, l->forks[k].at.inc, UINT64_MAX);
		vector_unref(v);
		v = more;
	}
	return v;
}

/* Whether what i says can be told apart from what the other branches say. */
bool log_fork_open(const struct log *l, const struct log_inc *i)
{
	const struct log_fork *f = i->trunk.inc ? log_fork_of(l, i->trunk.inc) : NULL;

	return f && !parted(l, f);
}

static void fork_key(struct step_key *k, uint64_t inc)
{
	step_key_init(k, TABLE_STATE);
	step_key_u8(k, STATE_FORK);
	step_key_u64(k, inc);
}

static enum err fork_store(struct log *l, const struct log_fork *f)
{
	struct step_key k;
	uint8_t value[16];
	struct wr w = {.at = value, .room = sizeof(value)};

	fork_key(&k, f->at.inc);
	wr_u64(&w, f->at.seq);
	wr_u64(&w, f->mine);
	return kv_put(l->kv, step_key_view(&k), wr_view(&w));
}

static enum err fork_add(struct log *l, const struct log_fork *new)
{
	struct log_fork *p = realloc(l->forks, (l->forks_count + 1) * sizeof(*p));

	if (!p)
		return fail(ERR_NOMEM);
	l->forks = p;
	p[l->forks_count++] = *new;
	return ERR_OK;
}

uint64_t log_fork_number(struct bundle_tag first)
{
	static const uint8_t what[] = "branch";
	struct hash h;
	uint64_t n;

	hash_blake_all((struct bytes[]){BYTES_OF(what), BYTES_OF(first.b)}, 2, &h);
	memcpy(&n, h.b, sizeof(n));
	n &= ~DERIVED_BIT;
	return n ? n : 1;
}

/*
 * Both bundles after it are there.  A later one of the same log, which was known, lies in a branch
 * from now on, the one that begins with the next bundle held: so that the view is made again once,
 * however many there are.
 */
static enum err fork_found(struct log *l, struct where at)
{
	struct log_fork *f = log_fork_of(l, at.inc);
	const struct log_fork new = {.at = at};
	struct log_fork later = {0};

	if (f && f->at.seq <= at.seq)
		return ERR_OK;
	l->stray = true;
	l->doubt_back = 0;
	enum err e = fork_store(l, &new);
	if (f) {
		later.at.inc = log_fork_number(log_tag(l, (struct where){at.inc, at.seq + 1}));
		later.at.seq = f->at.seq - at.seq;
		*f = new;
	} else if (!e) {
		e = fork_add(l, &new);
	}
	if (!e && later.at.inc)
		e = fork_store(l, &later);
	if (!e && later.at.inc)
		e = fork_add(l, &later);
	return e ? e : view_note_stray(l->view);
}

static enum err load(void *arg, struct bytes key, struct bytes value)
{
	struct rd rk = {.at = key.at + 2, .end = key.at + key.len}, r = rd_of(value);
	struct log_fork f = {.at.inc = rd_be64(&rk)};

	f.at.seq = rd_u64(&r);
	f.mine = rd_u64(&r);
	return rd_done(&r) ? fork_add(arg, &f) : fail(ERR_DAMAGED);
}

enum err log_fork_load(struct log *l)
{
	static const uint8_t rows[] = {TABLE_STATE, STATE_FORK};

	return kv_each(l->kv, BYTES_OF(rows), load, l);
}

enum err log_fork_set(struct log *l, struct where at)
{
	struct log_fork *f = log_fork_of(l, at.inc);
	const struct log_fork new = {at, f && f->at.seq == at.seq ? f->mine : 0};
	const enum err e = fork_store(l, &new);

	if (e || !f)
		return e ? e : fork_add(l, &new);
	*f = new;
	return ERR_OK;
}

enum err log_fork_drop(struct log *l, uint32_t k)
{
	struct step_key key;

	fork_key(&key, l->forks[k].at.inc);
	l->forks[k] = l->forks[--l->forks_count];
	return kv_del(l->kv, step_key_view(&key));
}

enum err log_fork_drop_below(struct log *l, const struct vector *cut)
{
	for (uint32_t k = l->forks_count; k-- > 0;) {
		if (l->forks[k].at.seq >= vector_get(cut, l->forks[k].at.inc))
			continue;
		const enum err e = log_fork_drop(l, k);

		if (e)
			return e;
	}
	return ERR_OK;
}

enum err log_fork_taken(struct log *l, const struct log_placed *p)
{
	if (p->finds)
		return fork_found(l, p->trunk);
	struct log_fork *f = log_fork_of(l, p->trunk.inc);
	if (!f || f->mine || !parted(l, f))
		return ERR_OK;
	f->mine = p->in.inc;
	return fork_store(l, f);
}

enum err log_fork_recall(struct log *l, const struct bundle *b)
{
	struct log_fork *f = log_fork_of(l, b->head.inc);
	const struct log_inc *own = log_inc_of(l, l->current);

	if (!f || f->mine || b->head.seq != f->at.seq + 1)
		return ERR_OK;
	const struct where first = {log_fork_number(bundle_tag_of(&b->hash)), 1};

	if (!log_base_has(l, first))
		return ERR_OK;
	if (own && device_equal(&own->device, &b->head.device)) {
		l->own_branch = first.inc; /* the next incarnation goes on from the trunk */
		return ERR_OK;
	}
	f->mine = first.inc;
	return fork_store(l, f);
}

static void record_fini(struct log *l)
{
	free(l->bases);
	free(l->attrs);
	vector_unref(l->record_vec);
	vector_unref(l->origin_vec);
	l->bases = NULL;
	l->attrs = NULL;
	l->record_vec = l->origin_vec = NULL;
}

void log_fork_fini(struct log *l)
{
	record_fini(l);
	free(l->forks);
	free(l->splits);
}

/* ---- the place of a bundle ---- */

/* Of the bundles that a number may mean the one with that tag: *in becomes where it is held. */
static bool branch_with(struct log *l, struct where *in, struct bundle_tag tag)
{
	struct where there;

	for (uint32_t k = 0; log_meant_next(l, *in, &k, &there);) {
		if (!tag_equal(log_tag(l, there), tag))
			continue;
		*in = there;
		return true;
	}
	return false;
}

/* Return true if a cause is found by its number alone, because it is within the base.  A rebuild
 * from the floor uses the live base, or it would drop bundles that fitted only because of that. */
static bool is_found_by_number(const struct log *l, struct where in)
{
	return log_base_has(l->live ? l->live : l, in);
}

/* A bundle that some bundle names: *in becomes the one held.  ERR_AGAIN: it is not. */
static enum err named(struct log *l, struct where *in, const struct bundle_tag *tag)
{
	const struct log_fork *f = log_fork_of(l, in->inc);
	const struct log_inc *i = log_inc_of(l, in->inc);
	const uint64_t have = i ? i->seq : 0; /* none, if it forked at its first bundle */

	if (in->seq > have && !f)
		return ERR_AGAIN;
	if (in->seq <= have && (is_found_by_number(l, *in) || tag_equal(log_tag(l, *in), *tag)))
		return ERR_OK;
	if (bundle_tag_none(tag)) { /* it means no branch */
		in->seq = f ? MIN(in->seq, f->at.seq) : in->seq;
		return ERR_OK;
	}
	if (f && in->seq > f->at.seq)
		return branch_with(l, in, *tag) ? ERR_OK : ERR_AGAIN;
	log_doubts(l, *in);
	return ERR_AGAIN;
}

/* The tag of the bundle that the one at {inc, seq} goes on from. */
static struct bundle_tag parent_tag(struct log *l, struct where in)
{
	const struct log_inc *i = log_inc_of(l, in.inc);

	if (in.seq == 1 && i && i->trunk.inc)
		return log_tag(l, i->trunk);
	return log_tag(l, (struct where){in.inc, in.seq - 1});
}

static enum err begins(struct log *l, const struct hash *hash, struct log_placed *p,
		       struct where trunk)
{
	const struct log_inc *b;

	p->trunk = trunk;
	p->in = (struct where){log_fork_number(bundle_tag_of(hash)), 1};
	b = log_inc_of(l, p->in.inc);
	return b && b->seq ? ERR_EXIST : ERR_OK;
}

/* Whether branches leave the log there: it had ended when an earlier fork was found. */
static bool left_at(const struct log *l, uint64_t inc, uint64_t seq)
{
	for (uint32_t k = 0; k < l->incs_count; k++)
		if (l->incs[k].trunk.inc == inc && l->incs[k].trunk.seq == seq)
			return true;
	return false;
}

/* Return true if a held bundle has no tag.  A checkpoint omits old tags, so a tree that was built
 * from one lacks them after that base is given up, until the rebuild. */
static bool lacks_tag(struct log *l, struct where in)
{
	const struct bundle_tag tag = log_tag(l, in);

	return bundle_tag_none(&tag);
}

/* Where the bundle stands: p->in, and whether it begins a branch, of a fork that was known or not.
 */
static enum err stand(struct log *l, const struct bundle_head *h, const struct hash *hash,
		      struct log_placed *p)
{
	const struct bundle_tag self = bundle_tag_of(hash), prev = bundle_tag_of(&h->prev);
	struct where *in = &p->in;

	for (bool found = false;; found = true) { /* what it goes on from */
		const struct log_inc *i = log_inc_of(l, in->inc);
		const struct log_fork *f = log_fork_of(l, in->inc);
		uint64_t have = i ? i->seq : 0;
		bool known = in->seq <= have;
		if (known && (log_base_has(l, *in) || tag_equal(log_tag(l, *in), self)))
			return ERR_EXIST;
		if (known && lacks_tag(l, *in))
			return ERR_AGAIN;
		if (known && !(f && in->seq > f->at.seq)) { /* another under its number */
			if (!tag_equal(parent_tag(l, *in), prev)) {
				log_doubts(l, (struct where){in->inc, in->seq - 1});
				return fail(ERR_FORGED);
			}
			p->finds = true;
			return begins(l, hash, p, (struct where){in->inc, in->seq - 1});
		}
		if (!f || in->seq <= f->at.seq)
			return ERR_OK;
		if (in->seq == have + 1 && !parted(l, f) && !left_at(l, in->inc, have) &&
		    tag_equal(log_tag(l, (struct where){in->inc, have}), prev))
			return ERR_OK; /* of the branch that is taken for the log */
		if (in->seq == f->at.seq + 1) {
			if (tag_equal(log_tag(l, f->at), prev))
				return begins(l, hash, p, f->at);
			log_doubts(l, f->at); /* it goes on from an earlier fork */
			return ERR_AGAIN;
		}
		in->seq--;
		if (found || !branch_with(l, in, prev))
			return ERR_AGAIN;
		in->seq++;
	}
}

/* The entries of a delta in terms of branches. */
struct entries {
	struct where *at;
	uint32_t count, room;
};

/* One that says how far counts more than one that says that it is gone. */
static enum err put(struct entries *n, struct where in)
{
	for (uint32_t k = 0; k < n->count; k++) {
		if (n->at[k].inc != in.inc)
			continue;
		if (in.seq != LOG_DELTA_GONE)
			n->at[k] = in;
		return ERR_OK;
	}
	struct where *p = room_for_one(n->at, n->count, &n->room, sizeof(*p));
	if (!p)
		return fail(ERR_NOMEM);
	n->at = p;
	n->at[n->count++] = in;
	return ERR_OK;
}

/* Whether i is a branch of inc, or of a branch of it. */
static bool branch_of(const struct log *l, const struct log_inc *i, uint64_t inc)
{
	for (; i && i->trunk.inc; i = log_inc_of(l, i->trunk.inc))
		if (i->trunk.inc == inc)
			return true;
	return false;
}

/* What its author has seen of inc is said anew: nothing else of its branches remains. */
static enum err put_gone(struct log *l, struct entries *n, uint64_t inc,
			 const struct vector *before)
{
	enum err e = ERR_OK;

	for (uint32_t k = 0; before && k < before->count && !e; k++)
		if (branch_of(l, log_inc_of(l, before->at[k].inc), inc))
			e = put(n, (struct where){before->at[k].inc, LOG_DELTA_GONE});
	return e;
}

/* Who has seen a branch has seen its trunk. */
static enum err put_named(struct log *l, struct entries *n, struct where in)
{
	enum err e = ERR_OK;

	while (in.inc && !e) {
		const struct log_inc *i = log_inc_of(l, in.inc);
		if (in.seq)
			e = put(n, in);
		in = i ? i->trunk : (struct where){0, 0};
	}
	return e;
}

static int by_inc(const void *a, const void *b)
{
	return u64_compare(((const struct where *)a)->inc, ((const struct where *)b)->inc);
}

static enum err to_vector(struct entries *n, struct vector **ret)
{
	if (n->count)
		qsort(n->at, n->count, sizeof(*n->at), by_inc);
	*ret = vector_new(n->at, n->count);
	return *ret ? ERR_OK : fail(ERR_NOMEM);
}

/* Whether all that the delta names is held, and what it says in terms of branches. */
static enum err delta_named(struct log *l, const struct bundle_head *h, const struct vector *before,
			    const struct vector **ret)
{
	static const struct bundle_tag none;
	struct entries n = {0};
	struct vector *v = NULL;
	enum err e = ERR_OK;

	for (uint32_t k = 0; h->delta && k < h->delta->count && !e; k++) {
		struct where in = h->delta->at[k];
		bool gone = in.seq == LOG_DELTA_GONE;
		if (!gone && in.inc == ENDED_MARK)
			e = ended_has_generation(l->ended, in.seq) ? ERR_OK : ERR_AGAIN;
		else if (!gone)
			e = named(l, &in, h->tags ? &h->tags[k] : &none);
		if (!l->forks_count || e)
			continue;
		e = gone ? put(&n, in) : put_named(l, &n, in);
		if (!e && log_fork_of(l, h->delta->at[k].inc))
			e = put_gone(l, &n, h->delta->at[k].inc, before);
	}
	if (!e && l->forks_count)
		e = to_vector(&n, &v);
	free(n.at);
	if (!e)
		*ret = l->forks_count ? v : vector_ref(h->delta);
	return e;
}

enum err log_fork_place(struct log *l, const struct bundle_head *h, const struct hash *hash,
			struct log_placed *ret)
{
	struct log_placed p = {.in = {h->inc, h->seq}, .follows = h->follows};
	enum err e = stand(l, h, hash, &p);

	if (!e && p.trunk.seq)
		p.follows = p.trunk;
	else if (!e && p.follows.seq)
		e = named(l, &p.follows, &h->follows_tag);
	if (e)
		return e;
	if (!p.trunk.inc || p.trunk.seq)
		p.before = log_inc_of(l, p.trunk.inc ? p.trunk.inc : p.in.inc);
	e = delta_named(l, h, p.before ? p.before->vec : NULL, &p.delta);
	if (!e)
		*ret = p;
	return e;
}

/* ---- what its records say ---- */

struct saying { /* whose words are translated */
	struct log *l;
	uint64_t inc; /* of the bundle, as placed; 0: an operation of this device */
	const struct vector *vec; /* of the bundle, in terms of branches */
};

/* The only branch in which the author had seen an operation of that number; 0: none, or several. */
static uint64_t branch_having(const struct saying *y, const struct log_fork *f, uint64_t op)
{
	uint64_t only = 0;

	for (uint32_t k = 0; k < y->l->incs_count; k++) {
		const struct log_inc *i = &y->l->incs[k];
		struct where in;
		if (i->trunk.inc != f->at.inc ||
		    !log_dots_find(y->l, (struct dot){i->inc, op}, &in) ||
		    (y->inc && vector_get(y->vec, in.inc) < in.seq))
			continue;
		if (only)
			return 0;
		only = i->inc;
	}
	return only;
}

/* The branch in the line of incarnations of inc; else the one in which its author had seen op, if
 * that is given; else the only one that vec counts.  0: none, or several: then it knows of the fork
 * and means what it says. */
static uint64_t branch_meant(const struct saying *y, const struct log_fork *f, uint64_t op)
{
	struct log *l = y->l;
	const struct log_inc *i = log_inc_of(l, y->inc);
	uint64_t only = 0;

	const uint64_t having = op ? branch_having(y, f, op) : 0;
	if (!y->inc)
		return having ? having : f->mine;
	for (uint32_t hops = 0; i && hops < l->incs_count; hops++) {
		if (i->trunk.inc == f->at.inc)
			return i->inc;
		i = log_inc_of(l, i->trunk.seq ? i->trunk.inc : i->follows.inc);
	}
	for (uint32_t k = 0; !having && k < l->incs_count; k++) {
		i = &l->incs[k];
		if (i->trunk.inc != f->at.inc || !vector_get(y->vec, i->inc))
			continue;
		if (only)
			return 0;
		only = i->inc;
	}
	return having ? having : only;
}

/* The fork that a life has split at, and the branch that is meant; 0: what was said stands. */
static uint64_t split(const struct saying *y, struct dot said, const struct log_fork **at)
{
	const uint64_t trunk = log_split_at(y->l, said.inc);
	const struct log_fork *f = trunk ? log_fork_of(y->l, trunk) : NULL;

	*at = f;
	return f && parted(y->l, f) ? branch_meant(y, f, said.op) : 0;
}

/* One level of branches; false: what was said stands.  There are no more levels than incarnations,
 * but a liar's branches may mean one another: then it is to end somewhere. */
static bool say_once(const struct saying *y, uint64_t *life, uint64_t op)
{
	const struct log_fork *f;
	const uint64_t branch = split(y, (struct dot){*life, op}, &f);

	if (!branch || branch == *life || log_applied_dot(y->l, (struct dot){*life, op}))
		return false;
	*life = branch;
	return true;
}

static void say_dot(const struct saying *y, uint64_t *life, uint64_t op)
{
	for (uint32_t hops = 0; hops < y->l->incs_count && say_once(y, life, op); hops++)
		;
}

static void say_stamp(const struct saying *y, uint64_t t, uint64_t *life)
{
	const struct log_fork *f;

	for (uint32_t hops = 0; hops < y->l->incs_count; hops++) {
		const uint64_t branch = split(y, (struct dot){*life, 0}, &f);
		if (!branch || branch == *life)
			return;
		const struct log_inc *i = log_inc_of(y->l, f->at.inc);
		if (t <= (i ? i->most_t : 0))
			return;
		*life = branch;
	}
}

static void alias_key(struct step_key *k, uint64_t branch, struct inode_id id)
{
	step_key_init(k, TABLE_ALIAS);
	step_key_u64(k, branch);
	step_key_u64(k, id.inc);
	step_key_u64(k, id.op);
}

/* A conflict copy's id is a hash of ids: what it became was noted when the copy was made.  Its name
 * has a word of it, and the incarnation of its version; {0, that word} finds it, too, for another
 * file may have come to have that name. */
static bool say_copy_id(const struct saying *y, struct inode_id *id, uint64_t *version)
{
	struct step_key k;
	struct bytes value;

	for (uint32_t f = 0; f < y->l->forks_count; f++) {
		alias_key(&k, branch_meant(y, &y->l->forks[f], 0), *id);
		if (kv_get(y->l->kv, step_key_view(&k), &value))
			continue;
		struct rd r = rd_of(value);
		id->inc = rd_u64(&r);
		id->op = rd_u64(&r);
		*version = rd_u64(&r);
		return true;
	}
	return false;
}

static void say_inode(const struct saying *y, struct inode_id *id)
{
	uint64_t version;

	if (inode_derived(*id))
		(void)say_copy_id(y, id, &version);
	else
		say_dot(y, &id->inc, id->op);
}

/* version: the incarnation of the copy's version. */
static enum err alias_note(const struct saying *y, struct inode_id old, struct inode_id new,
			   uint64_t version)
{
	uint8_t value[24];
	struct wr w = {.at = value, .room = sizeof(value)};
	enum err e = ERR_OK;

	wr_u64(&w, new.inc);
	wr_u64(&w, new.op);
	wr_u64(&w, version);
	for (uint32_t f = 0; f < y->l->forks_count && !e; f++) {
		uint64_t branch = branch_meant(y, &y->l->forks[f], 0);
		struct step_key k;
		if (!branch)
			continue;
		alias_key(&k, branch, old);
		e = kv_put(y->l->kv, step_key_view(&k), wr_view(&w));
		alias_key(&k, branch, (struct inode_id){0, old.op});
		if (!e)
			e = kv_put(y->l->kv, step_key_view(&k), wr_view(&w));
	}
	return e;
}

static enum err say_vector(const struct saying *y, const struct vector *v,
			   const struct vector **ret)
{
	struct entries n = {0};
	struct vector *made = NULL;
	enum err e = ERR_OK;

	for (uint32_t k = 0; v && k < v->count && !e; k++) {
		struct where in = v->at[k];
		const struct log_fork *f;
		while ((f = log_fork_of(y->l, in.inc)) && in.seq > f->at.seq) {
			uint64_t branch = parted(y->l, f) ? branch_meant(y, f, 0) : 0;
			in = branch ? (struct where){branch, in.seq - f->at.seq} : f->at;
		}
		e = put_named(y->l, &n, in);
	}
	if (!e)
		e = to_vector(&n, &made);
	free(n.at);
	*ret = made;
	return e;
}

static enum err say_copy(const struct saying *y, struct record *r)
{
	struct rec_inode *i = &r->ino;
	struct inode_id old = r->inode;
	struct log *l = y->l;

	say_inode(y, &i->origin_inode);
	say_dot(y, &i->origin.dot.inc, i->origin.dot.op);
	r->inode = hash_copy_id(i->origin_inode, i->origin.dot);
	i->born.inc = i->origin.dot.inc;
	const struct log_fork *f = log_fork_of(l, i->origin.in.inc);
	if (f && i->origin.in.seq > f->at.seq && branch_meant(y, f, 0))
		i->origin.in = (struct where){branch_meant(y, f, 0), i->origin.in.seq - f->at.seq};
	enum err e = say_vector(y, i->origin.vec, &l->origin_vec);
	i->origin.vec = l->origin_vec;
	if (!e && !inode_equal(old, r->inode))
		e = alias_note(y, old, r->inode, i->origin.dot.inc);
	if (e || !i->attrs_count)
		return e;
	l->attrs = malloc(i->attrs_count * sizeof(*l->attrs));
	if (!l->attrs)
		return fail(ERR_NOMEM);
	for (uint32_t k = 0; k < i->attrs_count; k++) {
		l->attrs[k] = i->attrs[k];
		say_stamp(y, l->attrs[k].stamp.t, &l->attrs[k].stamp.inc);
	}
	i->attrs = l->attrs;
	return ERR_OK;
}

static enum err say_content(const struct saying *y, struct rec_content *c)
{
	struct log *l = y->l;

	if (!c->bases_count)
		return ERR_OK;
	l->bases = malloc(c->bases_count * sizeof(*l->bases));
	if (!l->bases)
		return fail(ERR_NOMEM);
	for (uint32_t k = 0; k < c->bases_count; k++) {
		l->bases[k] = c->bases[k];
		say_dot(y, &l->bases[k].inc, l->bases[k].op);
	}
	c->bases = l->bases;
	return ERR_OK;
}

static void say_link(const struct saying *y, struct record *r)
{
	struct rec_link *k = &r->link;
	struct inode_id copy = {0, k->name.h};
	uint64_t version;

	say_inode(y, &r->inode);
	if (k->name.h && say_copy_id(y, &copy, &version)) {
		k->name.inc = version;
		k->name.h = copy.op;
	} else {
		say_stamp(y, k->name.t, &k->name.inc);
	}
	say_inode(y, &k->place.parent);
	say_inode(y, &k->prev.parent);
}

static enum err say(const struct saying *y, struct record *r)
{
	enum err e = ERR_OK;

	record_fini(y->l);
	say_dot(y, &r->dot.inc, r->dot.op);
	if (r->kind == REC_INODE) {
		say_stamp(y, r->ino.born.t, &r->ino.born.inc);
		say_inode(y, &r->ino.birth.parent);
	}
	if (r->kind == REC_INODE && r->ino.has_origin)
		return say_copy(y, r);
	if (r->kind == REC_LINK)
		say_link(y, r);
	else
		say_inode(y, &r->inode);
	if (r->kind == REC_CONTENT)
		e = say_content(y, &r->content);
	return e;
}

enum err log_fork_record(struct log *l, const struct bundle *b, struct record *r)
{
	const struct saying y = {l, b->head.inc, r->vec};
	struct dot dot = r->dot;

	if (!l->forks_count)
		return ERR_OK;
	enum err e = log_split_note(l, r, dot, b->head.inc);
	for (uint32_t hops = 0; hops < l->incs_count && !e && say_once(&y, &dot.inc, dot.op);
	     hops++)
		e = log_split_note(l, r, dot, b->head.inc);
	return e ? e : say(&y, r);
}

/* While the view waits to be made again (that may take a while: node_rebuild_due()) more may be
 * known of forks than it shows.  An operation changes what it shows, by the names that this has
 * there; with the rest it is called otherwise when the view is made again, before it is published.
 */
enum err log_fork_own(struct log *l, struct record *r)
{
	const struct saying y = {l, 0, NULL};

	vector_bind(r->vec, l->ended);
	if (!l->forks_count || (l->stray && !l->rebuilding))
		return ERR_OK;
	enum err e = say(&y, r);
	if (!e)
		e = say_vector(&y, r->vec, &l->record_vec);
	vector_bind(l->record_vec, l->ended);
	r->vec = l->record_vec;
	return e;
}
