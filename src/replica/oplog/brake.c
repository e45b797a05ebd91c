// SPDX-License-Identifier: MIT
/*
 * brake.c - see brake.h
 *
 * Two generations of a window each: a file counts once in both together, and what is older than
 * two windows is forgotten.  So a device is held for what it did in ten to twenty minutes.
 *
 * I1  counted has at most BRAKE_DEVICES_MAX devices
 * I2  every incarnation in held has its row
 */
#include "replica/oplog/brake.h"
#include "base/map.h"
#include "base/room.h"
#include "replica/db/schema.h"
#include "replica/tree/author_clock.h"

struct counted { /* what one device did lately */
	struct device_id device;
	struct map *now, *before; /* inodes; a map without values */
	struct author_clock clock;
	uint64_t since_ms; /* by that clock: when the present window began */
	uint64_t base; /* names in the tree then, at most */
	uint64_t sum; /* files in both */
};
struct resting {
	struct device_id device;
	uint64_t until_usec;
};
struct brake {
	struct kv *kv;
	struct brake_limits limits;
	struct counted counted[BRAKE_DEVICES_MAX];
	uint32_t counted_count;
	struct resting resting[BRAKE_DEVICES_MAX];
	uint32_t resting_count;
	struct braked *held;
	uint32_t held_count, held_room;
};

struct brake *brake_new(struct kv *kv, const struct brake_limits *limits)
{
	struct brake *b = calloc(1, sizeof(*b));

	if (b) {
		b->kv = kv;
		b->limits = *limits;
	}
	return b;
}

static void counted_fini(struct counted *c)
{
	map_free(c->now);
	map_free(c->before);
	memset(c, 0, sizeof(*c));
}

void brake_free(struct brake *b)
{
	if (!b)
		return;
	for (uint32_t k = 0; k < b->counted_count; k++)
		counted_fini(&b->counted[k]);
	free(b->held);
	free(b);
}

/* ---- what is held ---- */

static void row_key(struct step_key *k, uint64_t inc)
{
	step_key_init(k, TABLE_STATE);
	step_key_u8(k, STATE_BRAKE);
	step_key_u64(k, inc);
}

static struct braked *held_of(const struct brake *b, uint64_t inc)
{
	for (uint32_t k = 0; k < b->held_count; k++)
		if (b->held[k].inc == inc)
			return &b->held[k];
	return NULL;
}

static enum err held_add(struct brake *b, const struct braked *h)
{
	struct braked *p = room_for_one(b->held, b->held_count, &b->held_room, sizeof(*p));
	if (!p)
		return fail(ERR_NOMEM);
	b->held = p;
	b->held[b->held_count++] = *h;
	return ERR_OK;
}

static void held_write(struct wr *w, const struct braked *h)
{
	wr_u64(w, h->from);
	wr_u64(w, (uint64_t)h->wall_ms);
	if (h->why > BRAKE_MASS)
		wr_u8(w, (uint8_t)h->why);
}

static enum err held_read(struct rd *r, struct braked *h)
{
	h->from = rd_u64(r);
	h->wall_ms = (int64_t)rd_u64(r);
	h->why = rd_left(r) ? (enum brake_why)rd_u8(r) : BRAKE_MASS;
	return rd_done(r) && h->why && h->why <= BRAKE_SLOW ? ERR_OK : fail(ERR_DAMAGED);
}

/* One that was not held; from 0: one that was, no longer. */
static enum err set(struct brake *b, const struct braked *h)
{
	struct braked *old = held_of(b, h->inc);
	struct step_key k;
	uint8_t value[17];
	struct wr w = {.at = value, .room = sizeof(value)};

	row_key(&k, h->inc);
	if (h->from == 0) {
		if (old)
			*old = b->held[--b->held_count];
		return kv_del(b->kv, step_key_view(&k));
	}
	held_write(&w, h);
	enum err e = kv_put(b->kv, step_key_view(&k), wr_view(&w));
	return e ? e : held_add(b, h);
}

static enum err decide(struct brake *b, struct step *s, const struct braked *h)
{
	size_t mark;
	struct wr *w = step_entry(s, J_BRAKE, &mark);

	if (w) {
		wr_u64(w, h->inc);
		held_write(w, h);
		step_entry_end(s, mark);
	}
	return set(b, h);
}

enum err brake_replay(struct brake *b, struct bytes body)
{
	struct rd r = rd_of(body);
	struct braked h = {.inc = rd_u64(&r)};
	enum err e = held_read(&r, &h);

	return e ? e : set(b, &h);
}

static enum err load(void *arg, struct bytes key, struct bytes value)
{
	struct rd rk = {.at = key.at + 2, .end = key.at + key.len}, r = rd_of(value);
	struct braked h = {.inc = rd_be64(&rk)};
	enum err e = held_read(&r, &h);

	return e ? e : held_add(arg, &h);
}

enum err brake_load(struct brake *b)
{
	static const uint8_t rows[] = {TABLE_STATE, STATE_BRAKE};

	return kv_each(b->kv, BYTES_OF(rows), load, b);
}

/*
 * A log can have a second hold while an accepted one is still listed.  Both share one row, which
 * the release deletes (I2).  Release the second hold too and journal it again, so that a replay has
 * the same result whether it begins with both holds or with that row.
 */
enum err brake_release(struct brake *b, struct step *s, uint64_t inc)
{
	const struct braked none = {.inc = inc};
	enum err e = decide(b, s, &none);
	const struct braked *left = held_of(b, inc);

	if (e || !left)
		return e;
	const struct braked second = *left;

	e = decide(b, s, &none);
	return e ? e : decide(b, s, &second);
}

uint32_t brake_count(const struct brake *b)
{
	return b->held_count;
}

const struct braked *brake_at(const struct brake *b, uint32_t k)
{
	assert(k < b->held_count);
	return &b->held[k];
}

/* ---- counting ---- */

static struct counted *counted_of(struct brake *b, const struct device_id *d)
{
	struct counted *least = NULL;

	for (uint32_t k = 0; k < b->counted_count; k++) {
		struct counted *c = &b->counted[k];
		if (device_equal(&c->device, d))
			return c;
		if (!least || c->sum < least->sum)
			least = c;
	}
	if (b->counted_count < BRAKE_DEVICES_MAX) /* I1 */
		least = &b->counted[b->counted_count++];
	else
		counted_fini(least);
	least->device = *d;
	return least;
}

static enum err fresh(struct map **m)
{
	map_free(*m);
	*m = map_new();
	return *m ? ERR_OK : fail(ERR_NOMEM);
}

static enum err turn_windows(struct counted *c, uint64_t t_ms, uint64_t files)
{
	enum err e = ERR_OK;

	if (!c->now || t_ms >= c->since_ms + 2 * (uint64_t)BRAKE_WINDOW_MS) {
		e = fresh(&c->now);
		if (!e)
			e = fresh(&c->before);
		c->sum = c->base = 0;
		c->since_ms = t_ms;
	} else if (t_ms >= c->since_ms + BRAKE_WINDOW_MS) {
		struct map *oldest = c->before;
		c->sum = map_count(c->now);
		c->before = c->now;
		c->now = oldest;
		e = fresh(&c->now);
		c->since_ms += BRAKE_WINDOW_MS;
	}
	c->base = MAX(c->base, files);
	return e;
}

/* Whether a record takes a file away, or its contents. */
static bool destroys(const struct record *r)
{
	if (r->kind == REC_LINK)
		return !r->link.has_place;
	return r->kind == REC_CONTENT && r->content.bases_count > 0;
}

uint32_t brake_destroying(const struct bundle *of)
{
	uint32_t count = 0;

	for (uint32_t k = 0; k < of->count; k++)
		count += destroys(&of->records[k]);
	return count;
}

static enum err count(struct counted *c, const struct record *r)
{
	const uint64_t id[2] = {r->inode.inc, r->inode.op};
	struct bytes key = {(const uint8_t *)id, sizeof(id)}, value;

	if (map_get(c->now, key, &value) || map_get(c->before, key, &value))
		return ERR_OK;
	enum err e = map_put(c->now, key, (struct bytes){(const uint8_t *)"", 0});
	c->sum += !e;
	return e;
}

static bool too_much(const struct brake *b, const struct counted *c)
{
	return c->sum > b->limits.files && c->sum * 100 > c->base * b->limits.percent;
}

static enum err look_at_mass(struct brake *b, const struct step *s, const struct bundle *of,
			     const struct brake_tree *tree, enum brake_why *why)
{
	enum err e = ERR_OK;

	if (b->limits.percent == 0 || of->count == 0)
		return ERR_OK;
	struct counted *c = counted_of(b, &of->head.device);
	for (uint32_t k = 0; k < of->count && !e; k++) {
		const struct record *r = &of->records[k];
		int64_t changed_ms = INT64_MIN;
		if (!destroys(r) || !tree->counts(tree->arg, r, &changed_ms))
			continue;
		author_clock_advance(&c->clock, r->wall_ms, changed_ms, s->wall_ms);
		e = turn_windows(c, c->clock.elapsed_ms, tree->files);
		if (!e)
			e = count(c, r);
	}
	if (e || !c->now || !too_much(b, c))
		return e;
	*why = BRAKE_MASS;
	counted_fini(c); /* when it is accepted it begins anew */
	c->device = of->head.device;
	return ERR_OK;
}

/* ---- nesting ---- */

/*
 * The directories as if each record of the bundle took effect.  One that loses against another's
 * does not, so a liar can make them look flatter than they are: once, for the next bundle is
 * measured against the tree.
 */
struct nesting {
	const struct brake_tree *tree;
	struct map *dirs; /* directory -> struct nested, of those that the bundle concerns */
	uint32_t moves, steps; /* so far */
};
struct nested {
	struct inode_id parent;
	uint32_t depth, moves; /* depth: 0, or what it was after so many moves */
};

static struct bytes id_bytes(const struct inode_id *i)
{
	return (struct bytes){(const uint8_t *)i, sizeof(*i)};
}

/* false: it is the root, or no directory. */
static bool nested_get(const struct nesting *n, struct inode_id dir, struct nested *ret)
{
	struct bytes value;

	*ret = (struct nested){.depth = 0};
	if (!map_get(n->dirs, id_bytes(&dir), &value))
		return n->tree->parent(n->tree->arg, dir, &ret->parent);
	memcpy(ret, value.at, sizeof(*ret));
	return true;
}

static enum err nested_put(struct nesting *n, struct inode_id dir, struct inode_id parent,
			   uint32_t depth)
{
	const struct nested d = {parent, depth, n->moves};

	return map_put(n->dirs, id_bytes(&dir), (struct bytes){(const uint8_t *)&d, sizeof(d)});
}

/* dir comes to stand in parent.  ERR_TOOBIG: BRAKE_DEEP.  The view walks all the way up for a move,
 * and not at all for a new directory: so only the latter may end where the depth is known. */
static enum err nest(struct nesting *n, struct inode_id dir, struct inode_id parent, bool is_move)
{
	struct inode_id at = parent;
	uint32_t depth = 1;
	struct nested d;

	n->moves += is_move;
	for (; !inode_equal(at, dir) && nested_get(n, at, &d); at = d.parent) {
		const bool known = d.depth && d.moves == n->moves;
		depth += known ? d.depth : 1;
		if (depth > BRAKE_DEPTH || ++n->steps > BRAKE_STEPS)
			return ERR_TOOBIG;
		if (known)
			break;
	}
	if (inode_equal(at, dir))
		return ERR_OK; /* a cycle: some move is skipped */
	enum err e =
		nested_get(n, parent, &d) ? nested_put(n, parent, d.parent, depth - 1) : ERR_OK;
	return e ? e : nested_put(n, dir, parent, depth);
}

static enum err look_at_nesting(const struct bundle *of, const struct brake_tree *tree)
{
	struct nesting n = {.tree = tree, .dirs = map_new()};
	enum err e = n.dirs ? ERR_OK : fail(ERR_NOMEM);

	for (uint32_t k = 0; k < of->count && !e; k++) {
		const struct record *r = &of->records[k];
		struct nested was;
		if (r->kind == REC_INODE && r->ino.has_birth && !nested_get(&n, r->inode, &was))
			e = nest(&n, r->inode, r->ino.birth.parent, false);
		if (r->kind != REC_LINK || !(r->link.has_place || r->link.has_prev))
			continue;
		const struct inode_id to =
			(r->link.has_place ? r->link.place : r->link.prev).parent;
		if (nested_get(&n, r->inode, &was) && !inode_equal(was.parent, to))
			e = nest(&n, r->inode, to, true);
	}
	map_free(n.dirs);
	return e;
}

static bool makes_inodes(const struct bundle *of)
{
	for (uint32_t k = 0; k < of->count; k++)
		if (of->records[k].kind == REC_INODE)
			return true;
	return false;
}

enum err brake_look(struct brake *b, struct step *s, const struct bundle *of,
		    const struct brake_tree *tree, enum brake_why *why)
{
	*why = of->count > BUNDLE_RECORDS_STEP  ? BRAKE_LARGE
	       : tree->full && makes_inodes(of) ? BRAKE_FULL
						: BRAKE_NONE;
	enum err e = *why ? ERR_OK : look_at_nesting(of, tree);

	if (e == ERR_TOOBIG)
		*why = BRAKE_DEEP;
	if (!*why && !e && !tree->any_mass)
		e = look_at_mass(b, s, of, tree, why);
	return *why ? decide(b, s, &(struct braked){of->head.inc, of->head.seq, s->wall_ms, *why})
		    : e;
}

/* ---- work ---- */

uint64_t brake_allowance(const struct brake *b, uint64_t inodes)
{
	return b->limits.work ? b->limits.work
			      : MIN(BRAKE_WORK + inodes * BRAKE_WORK_INODE, BRAKE_WORK_MAX);
}

enum err brake_tried(struct brake *b, struct step *s, const struct bundle *of, uint64_t work,
		     bool undone)
{
	if (work > BRAKE_WORK_FREE && !s->replaying && b->resting_count < BRAKE_DEVICES_MAX) {
		const uint64_t usec = (work - BRAKE_WORK_FREE) / (VIEW_WORK_MS / 1000);
		b->resting[b->resting_count++] =
			(struct resting){of->head.device, s->now + 4 * usec};
	}
	const struct braked h = {of->head.inc, of->head.seq, s->wall_ms, BRAKE_SLOW};
	return undone ? decide(b, s, &h) : ERR_OK;
}

bool brake_rests(const struct brake *b, const struct device_id *d)
{
	for (uint32_t k = 0; k < b->resting_count; k++)
		if (device_equal(&b->resting[k].device, d))
			return true;
	return false;
}

uint64_t brake_deadline(const struct brake *b)
{
	uint64_t due = UINT64_MAX;

	for (uint32_t k = 0; k < b->resting_count; k++)
		due = MIN(due, b->resting[k].until_usec);
	return due;
}

bool brake_tick(struct brake *b, uint64_t now_usec)
{
	const uint32_t before = b->resting_count;

	for (uint32_t k = before; k-- > 0;)
		if (b->resting[k].until_usec <= now_usec)
			b->resting[k] = b->resting[--b->resting_count];
	return b->resting_count < before;
}

const char *brake_text(enum brake_why why)
{
	static const char *const texts[] = {
		[BRAKE_NONE] = "",
		[BRAKE_MASS] = "removed or rewrote much at once",
		[BRAKE_LARGE] = "sent more changes in one piece than peerfs does",
		[BRAKE_DEEP] = "nested directories too deeply",
		[BRAKE_FULL] = "made more files than a folder may have",
		[BRAKE_SLOW] = "sent changes that take too long to merge",
	};

	return texts[why];
}
