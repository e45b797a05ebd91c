// SPDX-License-Identifier: MIT
/*
 * lists.c - the lists of names that directories are read from, and which of them the kernel keeps
 *
 * The kernel can keep the entries of a directory and give them to the next reader without asking.
 * Of its own changes it knows; when others change the directory, it must drop them at the next
 * opendir(), which always asks.
 *
 * An offset, or cookie, is made of the inode and a hash of the name, and lists are in that order.
 * So it leads to the same place through any handle, after a remount, and when its entry is gone;
 * and files come in the order in which a device made them, which is that of their rows and chunks.
 * The kernel may drop what it keeps while somebody reads it, and ask for the rest: a new list
 * serves for that, so none outlives its readers.
 *
 * I1  at most one open handle of a directory uses and fills what the kernel keeps: two would mix
 *     the entries of two lists
 * I2  a slot is whole if the directory has shown the same since a list was last taken for its first
 *     entry, but for what the kernel itself changed
 */
#include "fuse/cache/lists.h"
#include "base/bisect.h"
#include "base/hash.h"
#include "base/room.h"
#include "os/memory.h"
#include <pthread.h>
#include <stdlib.h>

#define SLOTS 16384 /* directories; one that finds its slot in use is not kept */
#define COOKIE_MIN (UINT64_C(1) << 62)
#define INODE_BITS 33
#define NAME_BITS 28 /* tell the links of one file apart */

struct slot {
	uint64_t nodeid; /* 0: free */
	const void *who; /* I1; NULL: nobody */
	struct inode_id parent; /* what ".." was */
	bool right; /* nothing has changed since lists_begin() */
	bool whole; /* right, and taken */
	bool touched; /* but by the kernel itself */
};
struct lists {
	pthread_mutex_t lock;
	struct slot slots[SLOTS];
};

struct list *lists_list(void)
{
	struct list *l = calloc(1, sizeof(*l));

	if (l)
		l->refs = 1;
	return l;
}

struct list *lists_ref(struct list *l)
{
	__atomic_add_fetch(&l->refs, 1, __ATOMIC_RELAXED);
	return l;
}

void lists_unref(struct list *l)
{
	if (!l || __atomic_sub_fetch(&l->refs, 1, __ATOMIC_ACQ_REL))
		return;
	free(l->items);
	wr_fini(&l->text);
	free(l);
}

enum err lists_add(struct list *l, struct inode_id inode, unsigned type, struct bytes name)
{
	struct list_item *more = room_for_one(l->items, l->count, &l->room, sizeof(*more));
	if (!more)
		return fail(ERR_NOMEM);
	l->items = more;
	l->items[l->count] = (struct list_item){.inode = inode,
						.name = (uint32_t)l->text.len,
						.len = (uint8_t)name.len,
						.type = (uint8_t)type};
	wr_bytes(&l->text, name);
	wr_u8(&l->text, 0);
	if (l->text.bad)
		return fail(ERR_NOMEM);
	l->count++;
	return ERR_OK;
}

/* ---- cookies ---- */

static int by_cookie(const void *a, const void *b)
{
	const struct list_item *x = a, *y = b;

	if (x->cookie != y->cookie)
		return x->cookie < y->cookie ? -1 : 1;
	return (x->name > y->name) - (x->name < y->name);
}

void lists_order(struct list *l)
{
	bool rising = true;

	for (uint32_t k = 0; k < l->count; k++) {
		struct list_item *i = &l->items[k];
		const uint64_t inode = (i->inode.inc + i->inode.op) % (UINT64_C(1) << INODE_BITS);
		const uint64_t name = hash_xxh((struct bytes){l->text.at + i->name, i->len}, 0);
		i->cookie = COOKIE_MIN | inode << NAME_BITS | name >> (64 - NAME_BITS);
		rising = rising && (k == 0 || i[-1].cookie < i->cookie);
	}
	if (rising)
		return;
	qsort(l->items, l->count, sizeof(l->items[0]), by_cookie);
	for (uint32_t k = 1; k < l->count; k++)
		l->items[k].cookie = MAX(l->items[k].cookie, l->items[k - 1].cookie + 1);
}

bool lists_equal(const struct list *a, const struct list *b)
{
	bool equal = a->count == b->count && inode_equal(a->parent, b->parent) &&
		     bytes_equal(wr_view(&a->text), wr_view(&b->text));

	for (uint32_t k = 0; equal && k < a->count; k++)
		equal = a->items[k].name == b->items[k].name &&
			inode_equal(a->items[k].inode, b->items[k].inode);
	return equal;
}

uint32_t lists_behind(const struct list *l, uint64_t cookie)
{
	return BISECT(k, l->count, l->items[k].cookie <= cookie);
}

/* ---- under the lock ---- */

static void drop(struct slot *s)
{
	s->right = s->whole = s->touched = false;
}

/* The directory's slot; NULL: it has none. */
static struct slot *find(struct lists *t, uint64_t nodeid)
{
	struct slot *s = &t->slots[nodeid % SLOTS];

	return nodeid && s->nodeid == nodeid ? s : NULL;
}

static struct slot *find_mine(struct lists *t, uint64_t nodeid, const void *who)
{
	struct slot *s = find(t, nodeid);

	return s && s->who == who ? s : NULL;
}

/* ---- calls ---- */

struct lists *lists_new(void)
{
	struct lists *t = memory_map_table(sizeof(*t));

	if (t)
		(void)pthread_mutex_init(&t->lock, NULL);
	return t;
}

void lists_free(struct lists *t)
{
	if (!t)
		return;
	(void)pthread_mutex_destroy(&t->lock);
	memory_unmap_table(t, sizeof(*t));
}

bool lists_open(struct lists *t, uint64_t nodeid, const void *who, struct inode_id parent,
		bool *keep)
{
	(void)pthread_mutex_lock(&t->lock);
	struct slot *s = &t->slots[nodeid % SLOTS];
	bool mine = !s->who;

	if (mine && (s->nodeid != nodeid || s->touched || !inode_equal(s->parent, parent))) {
		drop(s);
		s->nodeid = nodeid;
	}
	if (mine)
		s->who = who;
	*keep = mine && s->whole;
	(void)pthread_mutex_unlock(&t->lock);
	return mine;
}

void lists_close(struct lists *t, uint64_t nodeid, const void *who)
{
	(void)pthread_mutex_lock(&t->lock);
	struct slot *s = find_mine(t, nodeid, who);

	if (s)
		s->who = NULL;
	(void)pthread_mutex_unlock(&t->lock);
}

void lists_begin(struct lists *t, uint64_t nodeid, const void *who)
{
	(void)pthread_mutex_lock(&t->lock);
	struct slot *s = find_mine(t, nodeid, who);

	if (s) {
		drop(s);
		s->right = true;
	}
	(void)pthread_mutex_unlock(&t->lock);
}

void lists_taken(struct lists *t, uint64_t nodeid, const void *who, struct inode_id parent)
{
	(void)pthread_mutex_lock(&t->lock);
	struct slot *s = find_mine(t, nodeid, who);

	if (s) {
		s->whole = s->right;
		s->parent = parent;
	}
	(void)pthread_mutex_unlock(&t->lock);
}

void lists_changed(struct lists *t, uint64_t nodeid)
{
	(void)pthread_mutex_lock(&t->lock);
	struct slot *s = find(t, nodeid);

	if (s)
		drop(s);
	for (uint32_t k = 0; !nodeid && k < SLOTS; k++)
		if (t->slots[k].nodeid) /* the others may have no page yet */
			drop(&t->slots[k]);
	(void)pthread_mutex_unlock(&t->lock);
}

void lists_touched(struct lists *t, uint64_t nodeid)
{
	(void)pthread_mutex_lock(&t->lock);
	struct slot *s = find(t, nodeid);

	if (s)
		s->touched = true;
	(void)pthread_mutex_unlock(&t->lock);
}

bool lists_is_known(struct lists *t, uint64_t nodeid)
{
	(void)pthread_mutex_lock(&t->lock);
	bool known = find(t, nodeid) != NULL;

	(void)pthread_mutex_unlock(&t->lock);
	return known;
}

bool lists_is_held(struct lists *t, uint64_t nodeid, const void *who)
{
	(void)pthread_mutex_lock(&t->lock);
	bool held = find_mine(t, nodeid, who) != NULL;

	(void)pthread_mutex_unlock(&t->lock);
	return held;
}

bool lists_is_late(struct lists *t, uint64_t nodeid, const void *who)
{
	(void)pthread_mutex_lock(&t->lock);
	const struct slot *s = find_mine(t, nodeid, who);
	bool late = s && !s->whole;

	(void)pthread_mutex_unlock(&t->lock);
	return late;
}
