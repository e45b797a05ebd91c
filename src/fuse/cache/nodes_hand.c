// SPDX-License-Identifier: MIT
/*
 * nodes_hand.c - what the kernel knows of a mount, from one daemon to its successor
 *
 * Part of nodes.c (nodes_impl.h).  All that is kept goes along; of the other files, what
 * nodes_plain.c has.  After a crash there is the ledger alone: lives, handles, and the nodes that
 * their ids do not tell all about.
 *
 * Layout: count of lives u32, each u64; marks, 1 MiB; memos, each behind its node id u64, until
 * that is 0; count of nodes u64, last id u64; then for each: id u64 (0: names that lead nobody
 * knows where), inode, lookups u64, flags u8, memo; count of handles u32, each with number u64,
 * file u64, access u8; count of names u32, each with the parent's id u64 and inode, made up u8,
 * length u8, name.  A memo: flags u8, with IS_PAGED a version, with HAS_ATIME two times i64
 * (nodes_memo.c).  A change of it is a new HANDOVER_FORMAT (daemon/handover.h).
 */
#include "fuse/cache/nodes_impl.h"

/* The access of a handle. */
enum access { ACCESS_READ, ACCESS_WRITE, ACCESS_LOST_WRITES };

static enum access access_of(const struct handle *h)
{
	assert(h->write || !h->has_lost_writes);
	if (h->has_lost_writes)
		return ACCESS_LOST_WRITES;
	return h->write ? ACCESS_WRITE : ACCESS_READ;
}

static void set_flags(struct knode *k, uint32_t flags)
{
	k->detached = flags & IS_DETACHED;
	k->retired = flags & IS_RETIRED;
	k->counted = flags & IS_COUNTED;
	k->forgotten = flags & IS_FORGOTTEN;
}

static void put_dot(struct wr *to, uint64_t inc, uint64_t op)
{
	wr_u64(to, inc);
	wr_u64(to, op);
}

static void put_handles(const struct knode *k, struct wr *to)
{
	const struct handle *h = k->open, *oldest = NULL;
	uint32_t count = 0;

	for (; h; h = h->next) {
		oldest = h;
		count++;
	}
	wr_u32(to, count);
	for (h = oldest; h; h = h->prev) {
		wr_u64(to, h->number);
		wr_u64(to, h->file);
		wr_u8(to, (uint8_t)access_of(h));
	}
}

static void put_node(struct nodes *t, const struct knode *k, struct wr *to)
{
	uint32_t count = 0;

	wr_u64(to, k->nodeid);
	put_dot(to, k->inode.inc, k->inode.op);
	wr_u64(to, k->lookups);
	wr_u8(to, nodes_flags(k));
	nodes_memo_put(&k->memo, to);
	put_handles(k, to);
	for (const struct kname *n = k->names; n; n = n->next)
		count++;
	wr_u32(to, count);
	for (const struct kname *n = k->names; n; n = n->next) {
		wr_u64(to, n->parent);
		put_dot(to, nodes_dir_of(t, n).inc, nodes_dir_of(t, n).op);
		wr_u8(to, n->made_up);
		wr_u8(to, n->len);
		wr_raw(to, n->b, n->len);
	}
}

void nodes_hand_over(struct nodes *t, struct wr *to)
{
	struct hashtable_cursor cursor = {0};

	pthread_mutex_lock(&t->lock);
	nodes_plain_hand_over(t, to);
	wr_u64(to, t->count.nodes + 1);
	wr_u64(to, t->last);
	put_node(t, &t->limbo, to);
	for (const struct knode *k; (k = hashtable_next(&t->by_nodeid, &cursor));)
		put_node(t, k, to);
	pthread_mutex_unlock(&t->lock);
}

static struct inode_id take_inode(struct rd *r)
{
	struct inode_id i = {rd_u64(r), 0};

	i.op = rd_u64(r);
	return i;
}

static enum err take_handles(struct nodes *t, const struct knode *k, struct rd *r,
			     struct numbers *open)
{
	const struct known is = {k->nodeid, k->inode};
	enum err e = ERR_OK;

	for (uint32_t count = rd_u32(r); count && !e && !r->bad; count--) {
		const uint64_t number = rd_u64(r);
		const uint64_t file = rd_u64(r);
		const uint8_t access = rd_u8(r);
		struct handle *h;
		e = nodes_open_handle(t, &is, file, access != ACCESS_READ, &h);
		if (e)
			break;
		h->has_lost_writes = access == ACCESS_LOST_WRITES;
		h->number = number;
		nodes_note_handle(t, h, k->memo.version, 0);
		e = numbers_put(open, number, h);
		if (e)
			nodes_close_handle(t, h);
	}
	return e;
}

static enum err take_names(struct nodes *t, struct knode *k, struct rd *r)
{
	enum err e = ERR_OK;

	for (uint32_t count = rd_u32(r); count && !e && !r->bad; count--) {
		struct knode parent = {.nodeid = rd_u64(r)};
		parent.inode = take_inode(r);
		const bool made_up = rd_u8(r);
		const struct bytes name = rd_bytes(r, rd_u8(r));
		if (!r->bad)
			e = nodes_name_set(t, &parent, name, k, made_up);
	}
	return e;
}

static enum err take_node(struct nodes *t, struct rd *r, struct numbers *open)
{
	const uint64_t nodeid = rd_u64(r);
	struct knode is = {.nodeid = nodeid, .inode = take_inode(r)}, *k = &t->limbo;

	is.lookups = rd_u64(r);
	const uint8_t flags = rd_u8(r);
	set_flags(&is, flags);
	is.memo = nodes_memo_read(nodeid, r);
	if (nodeid)
		k = nodes_put(t, &is);
	if (!k)
		return fail(ERR_NOMEM);
	k->has_plain = flags & HAS_PLAIN; /* the root is there already */
	enum err e = take_handles(t, k, r, open);
	return e ? e : take_names(t, k, r);
}

enum err nodes_take_over(struct nodes *t, struct rd *r, struct numbers *open)
{
	enum err e = nodes_plain_take_over(t, r);
	uint64_t count = rd_u64(r);

	t->last = rd_u64(r);
	for (; count && !e && !r->bad; count--)
		e = take_node(t, r, open);
	return !e && r->bad ? fail(ERR_DAMAGED) : e;
}

/* ---- the ledger ---- */

void nodes_keep_ledger(struct nodes *t, struct ledger *l)
{
	t->ledger = l;
}

void nodes_note_handle(struct nodes *t, struct handle *h, struct dot version, uint64_t request)
{
	if (!t->ledger)
		return;
	struct ledger_entry e = {.kind = LEDGER_FILE,
				 .nodeid = h->is.nodeid,
				 .number = h->number,
				 .inode = h->is.inode,
				 .version = version,
				 .request = request};

	pthread_mutex_lock(&t->lock);
	e.flags = (h->write ? LEDGER_WRITE : 0) | (h->node->detached ? LEDGER_STALE : 0) |
		  (h->has_lost_writes ? LEDGER_LOST_WRITES : 0);
	h->entry = ledger_add(t->ledger, &e);
	pthread_mutex_unlock(&t->lock);
}

static enum err revive_life(struct nodes *t, const struct ledger_entry *e)
{
	if (e->number >= LIVES_MAX)
		return fail(ERR_DAMAGED);
	t->lives[e->number] = e->inode.inc;
	t->lives_count = MAX(t->lives_count, (uint32_t)e->number + 1);
	return ERR_OK;
}

static enum err revive_node(struct nodes *t, struct ledger_entry *e)
{
	struct knode is = {
		.nodeid = e->nodeid, .inode = e->inode, .lookups = e->number, .entry = e};

	set_flags(&is, e->flags);
	if (nodes_find_nodeid(t, is.nodeid) || (!is.detached && nodes_find(t, is.inode)))
		return fail(ERR_DAMAGED);
	return nodes_put(t, &is) ? ERR_OK : fail(ERR_NOMEM);
}

static enum err revive_handle(struct nodes *t, struct ledger_entry *e, struct numbers *open)
{
	const struct known is = {e->nodeid, e->inode};
	struct handle *h;
	enum err err = nodes_open_handle(t, &is, e->file, e->flags & LEDGER_WRITE, &h);

	if (err)
		return err;
	h->number = e->number;
	h->entry = e;
	h->has_lost_writes = e->flags & LEDGER_LOST_WRITES;
	h->node->memo =
		(struct memo){.version = e->version, .paged = true, .wrote = true, .changed = true};
	if (!h->file)
		nodes_leave(t, h->node);
	err = numbers_put(open, h->number, h);
	if (err)
		nodes_close_handle(t, h);
	return err;
}

enum err nodes_revive(struct nodes *t, struct numbers *open)
{
	struct ledger_entry *e = NULL;
	enum err err = ERR_OK;

	nodes_mark_all(t);
	t->last = MAX(t->last, ledger_head(t->ledger)->last_node);
	while (!err && (e = ledger_next(t->ledger, LEDGER_LIFE, e)))
		err = revive_life(t, e);
	while (!err && (e = ledger_next(t->ledger, LEDGER_NODE, e)))
		err = revive_node(t, e);
	while (!err && (e = ledger_next(t->ledger, LEDGER_FILE, e)))
		err = revive_handle(t, e, open);
	return err;
}

/* ---- lost writes ---- */

static void lose_writes(struct knode *k)
{
	for (struct handle *h = k->open; h; h = h->next) {
		if (!h->write)
			continue;
		h->has_lost_writes = true;
		if (h->entry)
			h->entry->flags |= LEDGER_LOST_WRITES;
		k->memo.changed = k->memo.has_old_size = true; /* The kernel still has the pages. */
	}
}

void nodes_lose_writes(struct nodes *t)
{
	struct hashtable_cursor cursor = {0};

	pthread_mutex_lock(&t->lock);
	for (struct knode *k; (k = hashtable_next(&t->by_nodeid, &cursor));)
		lose_writes(k);
	pthread_mutex_unlock(&t->lock);
}
