// SPDX-License-Identifier: MIT
/*
 * pokes.c - places whose watchers have to be told, and what they are told
 *
 * An item is a place, with what stood there when it was last told.  Its turn compares that with
 * what is shown:
 *
 *	nothing, then X		X left another place that waits: a rename.  Else it came.
 *	X, then nothing		X is at another place that waits (a directory: anywhere): a rename.
 *				Else it went.
 *	X, then Y		X is elsewhere: renamed away, then Y comes.  Y left elsewhere:
 *renamed over X.  Else X went, then Y comes.
 *
 * A file saved by way of a temporary name shows nothing at that name, before and after; what stood
 * there in between is remembered, so that the watchers see the rename over the file that it was.
 *
 * Of what programs here change at a place that waits, the kernel tells at once.  From then on that
 * is what stood there when it was last told, whatever came from elsewhere before.
 *
 * An item is unwatched if no program can be watching its place.  It causes no order by itself, but
 * it can be one end of a rename whose other end is watched.
 *
 * I1  one item a place; every item is in the list of turns and in the table of places
 * I2  an item is in the table of ids if, and only if, something left its place: what stood there
 *     when it was last told or, if that was nothing, what stood there since
 * I3  count items are there: at most max watched ones, and at most max unwatched ones
 */
#include "fuse/pokes.h"
#include "base/hash.h"
#include "base/hashtable.h"
#include <stdlib.h>

#define UNWATCHED_MAX 4096U

struct item {
	struct item *next, *prev; /* turns */
	struct hashtable_link by_place, by_left;
	struct pokes_thing was; /* valid if entry */
	struct pokes_thing left; /* I2; type 0: not in the table of ids */
	unsigned tries; /* to tell of it, in vain */
	bool entry, data, attr;
	bool watched;
	bool anew; /* the entry changed since an order about it was given */
	struct inode_id dir; /* the place; most names are much shorter than a pokes_place */
	uint8_t name_len, name[];
};
struct pokes {
	struct item *first, *last;
	struct hashtable places, lefts;
	uint32_t count, watched, max;
};

static bool same_thing(struct pokes_thing a, struct pokes_thing b)
{
	return a.type == b.type && inode_equal(a.id, b.id);
}

static struct bytes name_of(const struct pokes_place *p)
{
	return (struct bytes){p->name, p->len};
}

bool pokes_same_place(const struct pokes_place *a, const struct pokes_place *b)
{
	return inode_equal(a->dir, b->dir) && bytes_equal(name_of(a), name_of(b));
}

static uint64_t hash_place(const struct pokes_place *p)
{
	return hash_xxh(name_of(p), p->dir.inc ^ p->dir.op);
}

static uint64_t hash_left(struct inode_id id)
{
	return ((id.op ^ id.inc) * UINT64_C(0x9e3779b97f4a7c15)) >> 32;
}

static struct pokes_place place_of(const struct item *i)
{
	struct pokes_place at = {.dir = i->dir, .len = i->name_len};

	memcpy(at.name, i->name, i->name_len);
	return at;
}

static bool is_at(const struct item *i, const struct pokes_place *at)
{
	return inode_equal(i->dir, at->dir) &&
	       bytes_equal((struct bytes){i->name, i->name_len}, name_of(at));
}

static struct pokes_thing shown_at(const struct pokes_view *v, const struct item *i)
{
	const struct pokes_place at = place_of(i);

	return v->shows(v->arg, &at);
}

static struct item *find(const struct pokes *q, const struct pokes_place *p)
{
	struct item *i = hashtable_chain(&q->places, hash_place(p));

	while (i && !is_at(i, p))
		i = i->by_place.next;
	return i;
}

/* ---- items ---- */

static void set_left(struct pokes *q, struct item *i, struct pokes_thing left)
{
	if (i->left.type)
		hashtable_remove(&q->lefts, i, hash_left(i->left.id));
	i->left = left;
	if (left.type)
		hashtable_insert(&q->lefts, i, hash_left(left.id));
}

static struct item *add(struct pokes *q, const struct pokes_place *at)
{
	struct item *i = calloc(1, sizeof(*i) + at->len);

	if (!i)
		return NULL;
	i->dir = at->dir;
	i->name_len = at->len;
	memcpy(i->name, at->name, at->len);
	i->prev = q->last;
	*(q->last ? &q->last->next : &q->first) = i;
	q->last = i;
	hashtable_insert(&q->places, i, hash_place(at));
	q->count++;
	return i;
}

static void drop(struct pokes *q, struct item *i)
{
	const struct pokes_place at = place_of(i);

	set_left(q, i, (struct pokes_thing){0});
	hashtable_remove(&q->places, i, hash_place(&at));
	*(i->prev ? &i->prev->next : &q->first) = i->next;
	*(i->next ? &i->next->prev : &q->last) = i->prev;
	q->watched -= i->watched;
	free(i);
	q->count--;
}

/* Find or add the item of a place, and mark it as watched.  Return NULL if there is no room. */
static struct item *watch(struct pokes *q, const struct pokes_place *at)
{
	struct item *i = find(q, at);

	if (i && i->watched)
		return i;
	if (q->watched == q->max)
		return NULL;
	if (!i)
		i = add(q, at);
	if (!i)
		return NULL;
	i->watched = true;
	q->watched++;
	return i;
}

static enum err no_item(const struct pokes *q)
{
	return fail(q->watched == q->max ? ERR_FULL : ERR_NOMEM);
}

static void note_entry(struct pokes *q, struct item *i, const struct pokes_thing *before)
{
	i->anew = true;
	if (!i->entry) {
		i->entry = true;
		i->was = *before;
		set_left(q, i, i->was);
	} else if (!i->was.type && before->type) {
		set_left(q, i, *before);
	}
}

enum err pokes_entry(struct pokes *q, const struct pokes_place *at,
		     const struct pokes_thing *before)
{
	struct item *i = find(q, at);

	if (i && !i->watched)
		drop(q, i); /* a new watcher has seen the result of the earlier changes */
	i = watch(q, at);
	if (!i)
		return no_item(q);
	note_entry(q, i, before);
	return ERR_OK;
}

void pokes_entry_unwatched(struct pokes *q, const struct pokes_place *at,
			   const struct pokes_thing *before)
{
	struct item *i = find(q, at);

	if (!i && q->count - q->watched < MIN(q->max, UNWATCHED_MAX))
		i = add(q, at);
	if (i)
		note_entry(q, i, before);
}

enum err pokes_touch(struct pokes *q, const struct pokes_place *at, bool data)
{
	struct item *i = watch(q, at);

	if (!i)
		return no_item(q);
	i->data |= data;
	i->attr |= !data;
	return ERR_OK;
}

void pokes_heard(struct pokes *q, const struct pokes_place *at, const struct pokes_thing *now)
{
	struct item *i = find(q, at);

	if (!i || !i->entry)
		return;
	i->was = *now;
	set_left(q, i, *now);
}

/* Whoever watches still believes that a thing stands there. */
static void believed(struct pokes *q, const struct pokes_place *at, struct pokes_thing thing,
		     unsigned tries)
{
	struct item *i = watch(q, at);

	if (!i)
		return; /* full: one more of those that are not told */
	i->entry = true;
	i->was = thing;
	i->tries = tries;
	set_left(q, i, thing.type ? thing : i->left);
}

static bool changed_since(const struct pokes *q, const struct pokes_place *at)
{
	const struct item *i = find(q, at);

	return i && i->entry && i->anew;
}

static bool touch_again(struct pokes *q, const struct pokes_order *o)
{
	if (o->tries == POKES_TRIES || pokes_touch(q, &o->at, o->kind == POKE_MODIFY))
		return false;
	find(q, &o->at)->tries = o->tries + 1;
	return true;
}

bool pokes_failed(struct pokes *q, const struct pokes_order *o)
{
	const struct pokes_thing none = {0};
	const bool two = o->kind == POKE_RENAME || o->kind == POKE_EXCHANGE;

	if (o->kind == POKE_MODIFY || o->kind == POKE_ATTRIB)
		return touch_again(q, o);
	/* An order that was overtaken says nothing of the next; and what has changed since starts
	 * from what its watchers believe, or they would not hear of that either. */
	bool overtaken = changed_since(q, &o->at) || (two && changed_since(q, &o->to));
	if (o->tries == POKES_TRIES && !overtaken)
		return false;
	const unsigned tries = overtaken ? 0 : o->tries + 1;
	bool unknown = o->kind == POKE_CREATE || o->through;
	if (!o->heard_at)
		believed(q, &o->at, unknown ? none : o->what, tries);
	if (two && !o->heard_to)
		believed(q, &o->to, o->over, tries);
	return true;
}

/* ---- turns ---- */

/* What stood at the place was told away; what is shown there now comes next. */
static void emptied(struct pokes *q, struct item *i)
{
	i->was = (struct pokes_thing){0};
	i->anew = false;
	set_left(q, i, (struct pokes_thing){0});
}

/* All about who stands at the place is told. */
static void told(struct pokes *q, struct item *i, bool keep_touched)
{
	i->entry = i->anew = false;
	i->tries = 0;
	set_left(q, i, (struct pokes_thing){0});
	if (!keep_touched)
		i->data = i->attr = false;
}

static struct pokes_order between(enum poke_kind kind, const struct item *from,
				  const struct pokes_place *to, struct pokes_thing what)
{
	return (struct pokes_order){.kind = kind, .at = place_of(from), .to = *to, .what = what};
}

/* What stood at i is elsewhere now, at a place whose watchers do not know: it was renamed. */
static bool moved_away(struct pokes *q, const struct pokes_view *v, struct item *i,
		       struct pokes_order *ret)
{
	struct pokes_thing x = i->was, none = {0};
	struct pokes_place to;

	if (!x.type || !v->where(v->arg, x.id, &to) || is_at(i, &to))
		return false;
	struct item *target = find(q, &to);
	if (target && (!target->entry || same_thing(target->was, x)))
		target = NULL;
	if (!target && x.type != TYPE_DIR)
		return false;
	struct pokes_thing over = target ? target->was : none, now = shown_at(v, i);
	bool swapped = over.type && same_thing(over, now);
	if (!swapped && over.type && (x.type == TYPE_DIR || over.type == TYPE_DIR))
		return false;
	*ret = between(swapped ? POKE_EXCHANGE : POKE_RENAME, i, &to, x);
	ret->over = over;
	ret->now = now;
	if (swapped)
		told(q, i, true);
	else
		emptied(q, i);
	if (target)
		told(q, target, true);
	return true;
}

/* The place other than i's that y has left; one where it was told to stand before one that it only
 * came through. */
static struct item *place_left(struct pokes *q, const struct pokes_view *v, const struct item *i,
			       struct pokes_thing y)
{
	struct item *through = NULL;

	for (struct item *s = hashtable_chain(&q->lefts, hash_left(y.id)); s; s = s->by_left.next) {
		if (s == i || !s->entry || !same_thing(s->left, y) || !v->stands(v->arg, s->dir) ||
		    same_thing(shown_at(v, s), y))
			continue;
		if (s->was.type)
			return s;
		through = s;
	}
	return through;
}

/* What stands at i has left another place whose watchers do not know: it was renamed. */
static bool moved_here(struct pokes *q, const struct pokes_view *v, struct item *i,
		       struct pokes_thing y, struct pokes_order *ret)
{
	struct item *s = y.type ? place_left(q, v, i, y) : NULL;

	if (!s || (i->was.type && (i->was.type == TYPE_DIR || y.type == TYPE_DIR)))
		return false;
	const struct pokes_place at = place_of(i);

	*ret = between(POKE_RENAME, s, &at, y);
	ret->over = i->was;
	ret->now = shown_at(v, s);
	ret->through = !s->was.type;
	told(q, i, s->was.type); /* what was written under a temporary name is nobody's news */
	emptied(q, s);
	return true;
}

/* Nothing stood at i and nothing does, but what stood there in between is where somebody waits. */
static bool passed_on(struct pokes *q, const struct pokes_view *v, struct item *i,
		      struct pokes_order *ret)
{
	struct pokes_thing x = i->left;
	struct pokes_place to;

	if (!x.type || i->was.type || !v->where(v->arg, x.id, &to))
		return false;
	struct item *target = find(q, &to);
	return target && target->entry && !same_thing(target->was, x) &&
	       moved_here(q, v, target, x, ret);
}

/* The order about who stands at i; false: nothing to tell. */
static bool entry_order(struct pokes *q, const struct pokes_view *v, struct item *i,
			struct pokes_order *ret)
{
	struct pokes_thing now = shown_at(v, i);

	if (same_thing(i->was, now)) {
		if (passed_on(q, v, i, ret))
			return true;
		told(q, i, true);
		return false;
	}
	if (moved_away(q, v, i, ret) || moved_here(q, v, i, now, ret))
		return true;
	*ret = (struct pokes_order){.at = place_of(i), .now = now};
	if (i->was.type) {
		ret->kind = POKE_DELETE;
		ret->what = i->was;
		emptied(q, i);
	} else {
		ret->kind = POKE_CREATE;
		ret->what = now;
		told(q, i, false);
	}
	return true;
}

/* One order for i; false: nothing is left to tell. */
static bool turn(struct pokes *q, const struct pokes_view *v, struct item *i,
		 struct pokes_order *ret)
{
	unsigned tries = i->tries;

	if (!v->stands(v->arg, i->dir))
		return false;
	if (i->entry && entry_order(q, v, i, ret)) {
		ret->tries = tries;
		return true;
	}
	if (!i->data && !i->attr)
		return false;
	*ret = (struct pokes_order){.kind = i->data ? POKE_MODIFY : POKE_ATTRIB,
				    .at = place_of(i),
				    .what = shown_at(v, i),
				    .tries = tries};
	if (i->data)
		i->data = false;
	else
		i->attr = false;
	return ret->what.type != 0;
}

static bool is_watched(const struct pokes *q, const struct pokes_place *at)
{
	const struct item *i = find(q, at);

	return i && i->watched;
}

bool pokes_next(struct pokes *q, const struct pokes_view *v, struct pokes_order *ret)
{
	while (q->watched) {
		struct item *i = q->first;
		/* drop() takes it out of q.  NOLINTNEXTLINE(clang-analyzer-unix.Malloc) */
		if (!turn(q, v, i, ret)) {
			drop(q, i);
			continue;
		}
		const bool wanted = is_watched(q, &ret->at) || is_watched(q, &ret->to);

		if (!i->entry && !i->data && !i->attr)
			drop(q, i);
		if (wanted)
			return true;
	}
	pokes_clear(q);
	return false;
}

/* ---- life ---- */

struct pokes *pokes_new(uint32_t places_max)
{
	struct pokes *q = calloc(1, sizeof(*q));
	size_t buckets = 64;

	if (!q)
		return NULL;
	q->max = places_max;
	while (buckets < places_max / 16)
		buckets *= 2;
	if (!hashtable_init(&q->places, buckets, offsetof(struct item, by_place)) &&
	    !hashtable_init(&q->lefts, buckets, offsetof(struct item, by_left)))
		return q;
	pokes_free(q);
	return NULL;
}

void pokes_clear(struct pokes *q)
{
	while (q->first)
		drop(q, q->first);
}

void pokes_free(struct pokes *q)
{
	if (!q)
		return;
	pokes_clear(q);
	hashtable_free(&q->places);
	hashtable_free(&q->lefts);
	free(q);
}

uint32_t pokes_count(const struct pokes *q)
{
	return q->count;
}

bool pokes_any_watched(const struct pokes *q)
{
	return q->watched > 0;
}

void pokes_check(const struct pokes *q)
{
	uint32_t count = 0, watched = 0, lefts = 0;

	for (const struct item *i = q->first; i; i = i->next) {
		const struct pokes_place at = place_of(i);

		assert(find(q, &at) == i); /* I1 */
		assert(!i->left.type || i->entry); /* I2 */
		assert(!i->entry || !i->was.type || same_thing(i->was, i->left));
		lefts += i->left.type != 0;
		watched += i->watched;
		count++;
	}
	assert(lefts == q->lefts.count);
	assert(count == q->count && watched == q->watched);
	assert(watched <= q->max && count - watched <= q->max); /* I3 */
}
