// SPDX-License-Identifier: MIT
/*
 * nodes_memo.c - remember which version of a closed file the kernel has cached
 *
 * Part of nodes.c (nodes_impl.h).  An open keeps the kernel's pages only if the file's memo shows
 * that they are current, so a lost memo costs another read of the file.
 *
 * A memo with pages lasts until the kernel forgets the inode.  The table therefore follows the
 * kernel's inode cache, which needs far more memory for each file.  A memo without pages only says
 * that the kernel may have an old size.  The kernel may not know that inode at all, so no FORGET
 * would end such a memo, and only the latest UNPAGED_MAX are kept.
 */
#include "fuse/cache/nodes_impl.h"
#include "os/memory.h"
#include <stdlib.h>

#define BUCKETS_MIN 1024
#define UNPAGED_MAX 65536

enum { IS_PAGED = 1, HAS_WRITERS = 2, HAS_ATIME = 4 };

struct entry {
	struct hashtable_link link;
	struct memo memo;
};

bool nodes_memos_init(struct nodes *t)
{
	t->memos.unpaged = memory_map_table(UNPAGED_MAX * sizeof(*t->memos.unpaged));
	return t->memos.unpaged &&
	       !hashtable_init(&t->memos.table, BUCKETS_MIN, offsetof(struct entry, link));
}

void nodes_memos_fini(struct nodes *t)
{
	struct hashtable_cursor cursor = {0};

	for (struct entry *e; (e = hashtable_next(&t->memos.table, &cursor));)
		free(e);
	hashtable_free(&t->memos.table);
	memory_unmap_table(t->memos.unpaged, UNPAGED_MAX * sizeof(*t->memos.unpaged));
}

/* ---- the table ---- */

static uint64_t hash_of(const void *entry)
{
	return ((const struct entry *)entry)->memo.nodeid;
}

static struct entry *find(const struct memos *all, uint64_t nodeid)
{
	struct entry *e = hashtable_chain(&all->table, nodeid);

	while (e && e->memo.nodeid != nodeid)
		e = e->link.next;
	return e;
}

static void drop(struct memos *all, struct entry *take)
{
	hashtable_remove(&all->table, take, hash_of(take));
	free(take);
	if (all->table.buckets > BUCKETS_MIN && all->table.count < all->table.buckets / 8)
		(void)!hashtable_resize(&all->table, all->table.buckets / 2, hash_of);
}

/* Give a memo without pages its place in the ring, and drop the memo that had that place. */
static void note_unpaged(struct memos *all, uint64_t nodeid)
{
	uint64_t *place = &all->unpaged[all->unpaged_count++ % UNPAGED_MAX];
	struct entry *oldest = *place == nodeid ? NULL : find(all, *place);

	if (oldest && !oldest->memo.paged)
		drop(all, oldest);
	*place = nodeid;
}

/* Add or replace a memo.  Without memory, return a copy that nobody will find. */
static struct memo *put(struct memos *all, const struct memo *m)
{
	struct entry *e = find(all, m->nodeid);

	if (e)
		drop(all, e);
	e = malloc(sizeof(*e));
	if (!e) {
		all->spare = *m;
		return &all->spare;
	}
	if (!m->paged)
		note_unpaged(all, m->nodeid);
	e->memo = *m;
	hashtable_insert(&all->table, e, hash_of(e));
	if (all->table.count > all->table.buckets)
		(void)!hashtable_resize(&all->table, all->table.buckets * 2, hash_of);
	return &e->memo;
}

/* ---- the life of a memo ---- */

struct memo *nodes_memo(struct nodes *t, const struct known *is)
{
	struct memo *m = nodes_memo_seen(t, is);

	return m ? m : put(&t->memos, &(struct memo){.nodeid = is->nodeid});
}

struct memo *nodes_memo_seen(struct nodes *t, const struct known *is)
{
	struct knode *k = nodes_find_nodeid(t, is->nodeid);

	if (k)
		return &k->memo;
	struct entry *e = find(&t->memos, is->nodeid);

	return e ? &e->memo : NULL;
}

void nodes_memo_forget(struct nodes *t, uint64_t nodeid)
{
	struct entry *e = find(&t->memos, nodeid);

	if (!e)
		return;
	if (!e->memo.changed) {
		drop(&t->memos, e);
		return;
	}
	/* A FORGET can arrive after a new lookup, so the kernel may still have the old size. */
	e->memo.paged = false;
	note_unpaged(&t->memos, nodeid);
}

void nodes_memo_keep(struct nodes *t, const struct knode *k)
{
	struct memo m = k->memo;

	m.nodeid = k->nodeid;
	m.paged &= !k->forgotten;
	if (m.paged || m.changed)
		(void)put(&t->memos, &m);
}

void nodes_memo_take(struct nodes *t, struct knode *k)
{
	struct entry *e = find(&t->memos, k->nodeid);

	if (!e)
		return;
	k->memo = e->memo;
	drop(&t->memos, e);
}

void nodes_memos_changed(struct nodes *t)
{
	struct hashtable_cursor cursor = {0};

	for (struct entry *e; (e = hashtable_next(&t->memos.table, &cursor));)
		e->memo.changed = true;
}

/* ---- the next daemon ---- */

/* The next daemon assumes that every file has changed, so that flag is left out. */
void nodes_memo_put(const struct memo *m, struct wr *to)
{
	wr_u8(to, (uint8_t)((m->paged ? IS_PAGED : 0) | (m->wrote ? HAS_WRITERS : 0)));
	if (m->paged) {
		wr_u64(to, m->version.inc);
		wr_u64(to, m->version.op);
	}
}

struct memo nodes_memo_read(uint64_t nodeid, struct rd *r)
{
	const uint8_t flags = rd_u8(r);
	struct memo m = {.nodeid = nodeid, .paged = flags & IS_PAGED, .wrote = flags & HAS_WRITERS};

	if (m.paged) {
		m.version.inc = rd_u64(r);
		m.version.op = rd_u64(r);
	}
	if (flags & HAS_ATIME) /* from a daemon that had them nowhere else */
		(void)rd_span(r, 16);
	return m;
}

void nodes_memos_hand_over(const struct nodes *t, struct wr *to)
{
	struct hashtable_cursor cursor = {0};

	for (const struct entry *e; (e = hashtable_next(&t->memos.table, &cursor));) {
		wr_u64(to, e->memo.nodeid);
		nodes_memo_put(&e->memo, to);
	}
	wr_u64(to, 0);
}

void nodes_memos_take_over(struct nodes *t, struct rd *r)
{
	for (uint64_t nodeid; (nodeid = rd_u64(r)) && !r->bad;) {
		const struct memo m = nodes_memo_read(nodeid, r);

		(void)put(&t->memos, &m);
	}
}
