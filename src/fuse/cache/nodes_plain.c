// SPDX-License-Identifier: MIT
/*
 * nodes_plain.c - files that the kernel knows and of which nothing is kept
 *
 * Part of nodes.c (nodes_impl.h).  Most files were looked up once and lie there.  What a request
 * must know of them follows from the number, as an inode's number is a function of its id that can
 * be turned round for each device's life; and a name leads where the tree says.  So a million of
 * them costs nothing but two tables of a fixed size:
 *
 *	marks	a bit for each inode that the kernel was told of: changes of others are not told to
 *		it.  Bits are never cleared, and stand for several; one too many costs a call that
 *		finds nothing.
 *	recent	the last that it was told of: answers on their way, after which it must be told
 *		again.
 */
#include "fuse/cache/nodes_impl.h"
#include "os/memory.h"

#define MARKS ((uint64_t)1 << 23) /* 1 MiB */
#define MARKS_LEN (MARKS / 8)

bool nodes_plain_init(struct nodes *t)
{
	t->marks = memory_map_table(MARKS_LEN);
	return t->marks && nodes_memos_init(t);
}

void nodes_plain_fini(struct nodes *t)
{
	memory_unmap_table(t->marks, MARKS_LEN);
	nodes_memos_fini(t);
}

/* ---- from a number to its inode ---- */

bool nodes_inode_of(const struct nodes *t, uint64_t nodeid, struct inode_id *ret)
{
	for (uint32_t k = 0; k < t->lives_count; k++)
		if (ids_of_ino(nodeid, t->lives[k], ret))
			return true;
	return false;
}

static void note_life(struct nodes *t, uint32_t place)
{
	const struct ledger_entry e = {
		.kind = LEDGER_LIFE, .number = place, .inode.inc = t->lives[place]};

	(void)ledger_add(t->ledger, &e);
}

/*
 * One in 65,536 numbers also looks like one of another life.  The first life that fits is taken,
 * and lives stay in their order: so what once led back always does, and of the others a node is
 * kept.
 */
bool nodes_leads_back(struct nodes *t, struct inode_id inode)
{
	const uint64_t nodeid = ids_ino(inode);
	struct inode_id back;

	if (inode_derived(inode))
		return false;
	if (!nodes_inode_of(t, nodeid, &back)) {
		if (t->lives_count == LIVES_MAX || !ids_of_ino(nodeid, inode.inc, &back))
			return false;
		t->lives[t->lives_count++] = inode.inc;
		note_life(t, t->lives_count - 1);
	}
	return inode_equal(back, inode);
}

/* ---- what the kernel may have ---- */

/* A table's place for an inode: files made in a row lie side by side, as they are looked at. */
static uint64_t place_of(struct inode_id inode)
{
	return (inode.inc * UINT64_C(0x9e3779b97f4a7c15) + inode.op) % MARKS;
}

void nodes_mark(struct nodes *t, struct inode_id inode)
{
	const uint64_t at = place_of(inode);

	t->marks[at / 8] |= (uint8_t)(1u << at % 8);
}

void nodes_mark_all(struct nodes *t)
{
	memset(t->marks, 0xff, MARKS_LEN);
}

bool nodes_is_marked(const struct nodes *t, struct inode_id inode)
{
	const uint64_t at = place_of(inode);

	return t->marks[at / 8] & 1u << at % 8;
}

void nodes_note_new(struct nodes *t, uint64_t nodeid)
{
	t->recent[t->recent_at++ % RECENT] = nodeid;
}

bool nodes_is_new(struct nodes *t, uint64_t nodeid)
{
	bool is = false;

	pthread_mutex_lock(&t->lock);
	for (uint32_t k = 0; k < RECENT && !is; k++)
		is = t->recent[k] == nodeid;
	pthread_mutex_unlock(&t->lock);
	return is;
}

/* ---- the next daemon ---- */

void nodes_plain_hand_over(const struct nodes *t, struct wr *to)
{
	wr_u32(to, t->lives_count);
	for (uint32_t k = 0; k < t->lives_count; k++)
		wr_u64(to, t->lives[k]);
	wr_raw(to, t->marks, MARKS_LEN);
	nodes_memos_hand_over(t, to);
}

enum err nodes_plain_take_over(struct nodes *t, struct rd *r)
{
	t->lives_count = rd_u32(r);
	if (t->lives_count > LIVES_MAX)
		return fail(ERR_DAMAGED);
	for (uint32_t k = 0; k < t->lives_count; k++) {
		t->lives[k] = rd_u64(r);
		note_life(t, k);
	}
	const struct bytes marks = rd_bytes(r, MARKS_LEN);
	if (r->bad)
		return fail(ERR_DAMAGED);
	memory_fill_table(t->marks, marks.at, MARKS_LEN);
	nodes_memos_take_over(t, r);
	return ERR_OK;
}
