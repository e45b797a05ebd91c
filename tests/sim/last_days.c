// SPDX-License-Identifier: MIT
/*
 * last_days.c - the oracle for holds: what a dead device replaced in its last days stays
 *
 * The check knows only what each user saw when saving, the true time, and the blocks on each disk.
 * Once the death of a device can have been noticed, no device deletes the last living copy of a
 * block of a version that only the dead device replaced, if it did so in its last three days.
 * A block whose last copy was deleted before that is gone, even if a power failure undoes the
 * deletion.
 * A device whose power failed before it had synced the version's record does not know the version.
 * A full keeper may release its holds; tests/unit/replica/retention/test_holds.c checks when.
 */
#include "last_days.h"
#include "base/duration.h"
#include "blocks.h"
#include "keeping.h"
#include "replica/content/barrier.h"
#include "replica/content/work.h"
#include "replica/node_impl.h"
#include "replica/transfer/mapping.h"
#include "replica/tree/cells.h"

#define LAST_DAYS_USEC (3 * (uint64_t)DAY_MS * 1000)
#define BLOCKS_MAX 64 /* that are watched in each version */

struct replaced {
	struct dot version;
	const struct block_list *blocks; /* NULL if it was replaced during its ingestion */
	uint32_t node;
	uint64_t at;
	bool is_shared; /* another device has replaced it too, and that end may count */
	struct {
		uint32_t life;
		uint64_t blocks; /* a bit for each that the node had after its last step */
	} on[SIM_NODES_MAX];
};

static struct replaced *end_of(const struct world *w)
{
	return (struct replaced *)(void *)(w->replaced.at + w->replaced.len);
}

static void add(struct simnode *n, struct dot version, const struct block_list *blocks)
{
	struct world *w = n->w;
	struct replaced added = {.version = version, .blocks = blocks, .node = n->no, .at = w->now};

	for (struct replaced *r = (void *)w->replaced.at; r && r < end_of(w); r++)
		if (dot_compare(r->version, added.version) == 0 && r->node != n->no)
			r->is_shared = added.is_shared = true;
	wr_raw(&w->replaced, &added, sizeof(added));
}

void last_days_replaces(struct simnode *n, const char *name)
{
	struct view *v = node_view(n->node);
	auto_inode file = {0};
	struct shown old;

	if (view_lookup(v, INODE_ROOT, bytes_text(name), &old) || !cells_inode(v, old.file, &file))
		return;
	for (uint32_t k = 0; k < file.heads_count; k++)
		add(n, file.heads[k].o.dot, blocks_of(n->w, file.heads[k].content));
	/* The user has also seen the last save here, even if it is not in the tree yet. */
	const struct work *saved = barrier_ingesting(n->node->content, old.file);

	if (saved)
		add(n, saved->at.dot, NULL);
}

static bool has_block(const struct simnode *n, const struct block *block)
{
	return n->node ? mapping_has(n->node->kv, &block->name) == ERR_OK
		       : blocks_is_durable_on(n, block);
}

static bool is_living(const struct simnode *n, uint64_t notice_usec)
{
	return !n->died_at || n->w->now < n->died_at + notice_usec;
}

static bool has_living_copy(const struct world *w, const struct block *block, uint64_t notice_usec)
{
	for (const struct simnode *n = w->nodes; n < w->nodes + w->count; n++)
		if (is_living(n, notice_usec) && has_block(n, block))
			return true;
	return false;
}

static bool must_stay(const struct world *w, const struct replaced *r, uint64_t notice_usec)
{
	const struct simnode *by = &w->nodes[r->node];

	if (!r->blocks)
		return false;
	return !r->is_shared && !is_living(by, notice_usec) && r->at + LAST_DAYS_USEC > by->died_at;
}

static bool was_gone_before(const struct block *block, uint64_t usec)
{
	return block->first_lost_usec && block->first_lost_usec < usec;
}

static void judge(struct simnode *n, struct replaced *r, uint64_t notice_usec)
{
	const uint64_t before = r->on[n->no].life == n->life ? r->on[n->no].blocks : 0;
	uint64_t now = 0;

	if (n->node && !log_applied_dot(n->node->log, r->version))
		return;
	for (uint32_t k = 0; k < MIN(r->blocks->count, BLOCKS_MAX); k++) {
		if (was_gone_before(r->blocks->at[k], n->w->nodes[r->node].died_at + notice_usec))
			continue;
		if (has_block(n, r->blocks->at[k]))
			now |= UINT64_C(1) << k;
		else if (before >> k & 1 && !has_living_copy(n->w, r->blocks->at[k], notice_usec))
			world_fail(
				n->w,
				"node %u: deletes a version that node %u replaced in its last days",
				n->no, r->node);
	}
	r->on[n->no].life = n->life;
	r->on[n->no].blocks = now;
}

void last_days_step(struct simnode *n, uint64_t notice_usec)
{
	if (keeping_may_be_full(n))
		return;
	for (struct replaced *r = (void *)n->w->replaced.at; r && r < end_of(n->w); r++)
		if (must_stay(n->w, r, notice_usec))
			judge(n, r, notice_usec);
}
