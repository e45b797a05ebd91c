// SPDX-License-Identifier: MIT
/*
 * helping.c - worlds whose last device is a helper that is a keeper, or has a size limit
 *
 * needed.c judges the blocks that such a helper frees.  This file judges its promises.
 */
#include "helping.h"
#include "blocks.h"
#include "needed.h"
#include "replica/node_impl.h"
#include "replica/transfer/mapping.h"
#include "simnode.h"

static struct simnode *helper_of(struct world *w)
{
	struct simnode *last = &w->nodes[w->count - 1];

	return last->role == ROLE_HELPER && !last->liar ? last : NULL;
}

static bool is_running(const struct simnode *n)
{
	return n->node && !n->dying && node_is_member(n->node);
}

/* Get the blocks of the next file that has a name.  Returns false after the last one. */
static bool next_file(struct simnode *n, struct inode_id *id, struct block_list *ret)
{
	struct holding_file file = {.id = {0, 0}};

	ret->count = 0;
	if (holding_next(node_view(n->node), id))
		return false;
	if (holding_file(node_view(n->node), *id, &file))
		wr_reset(&file.versions);
	for (struct rd r = rd_of(wr_view(&file.versions)); rd_left(&r);) {
		const uint32_t len = rd_u32(&r);
		const struct block_list *version = blocks_of(n->w, rd_bytes(&r, len));

		ret->at = realloc(ret->at,
				  (ret->count + version->count + 1) * sizeof(struct block *));
		assert(ret->at);
		for (uint32_t k = 0; k < version->count; k++)
			ret->at[ret->count++] = version->at[k];
	}
	wr_fini(&file.versions);
	return true;
}

/* ---- items ---- */

static void keep(struct simnode *admin, struct simnode *helper, bool yes)
{
	struct event ev = {.kind = EV_KEEP_HELPER,
			   .hold = {.helper = helper->config.device.pub, .yes = yes}};
	const enum err e = simnode_step(admin, &ev);

	helper->has_kept |= yes;
	world_say(admin->w, "node %u: the helper keeps %s: %s", admin->no, yes ? "all" : "none",
		  err_text(e));
	if (e && e != ERR_REFUSED && e != ERR_NOSPC)
		world_fail(admin->w, "node %u: keep --helper says %s", admin->no, err_text(e));
}

static const struct peer *session_with(struct simnode *helper, const struct simnode *member)
{
	for (uint32_t k = 0; k < spread_count(helper->node->spread); k++) {
		const struct peer *p = spread_at(helper->node->spread, k);

		if (p->greeted && !p->joining &&
		    memcmp(&p->device, &member->config.device.pub, sizeof(p->device)) == 0)
			return p;
	}
	return NULL;
}

static void offer(struct simnode *helper, uint64_t session, struct block *block)
{
	struct event ev = {.kind = EV_OFFER,
			   .peer = session,
			   .names = {.at = block->name.b, .count = 1, .number = 2}};

	if (is_running(helper) && !simnode_step(helper, &ev) && is_running(helper))
		block->deposited |= !mapping_has(helper->node->kv, &block->name);
}

/* Offer the blocks of one file, once the helper has all the member's changes. */
static void deposit(struct simnode *member, struct simnode *helper)
{
	const struct peer *p = is_running(helper) ? session_with(helper, member) : NULL;
	struct block_list file = {0};

	if (!p || !node_idle(member->node) ||
	    !vector_covers(log_held(helper->node->log), node_vector(member->node)))
		return;
	const uint64_t session = p->session;

	for (struct inode_id id = {0, 0}; next_file(member, &id, &file);)
		if (file.count && world_chance(member->w, 2))
			break;
	for (uint32_t k = 0; k < file.count; k++)
		if (!mapping_has(member->node->kv, &file.at[k]->name))
			offer(helper, session, file.at[k]);
	free(file.at);
}

void helping_item(struct simnode *n, const struct item *item)
{
	struct simnode *helper = helper_of(n->w);

	if (!helper || !is_running(n))
		return;
	if (item->kind == ITEM_KEEP_HELPER) {
		keep(n, helper, item->len);
	} else if (item->kind == ITEM_DEPOSIT) {
		deposit(n, helper);
	} else if (n == helper && n->image.made) {
		needed_store_lost(n);
		simnode_restore(n, item->arg & 1, item->len);
		for (uint32_t k = n->snap.pieces; k < n->disk.pieces_count; k++)
			n->disk.pieces[k].state = SIMPIECE_ERASED;
	}
}

/* ---- checks ---- */

/* Return true if some device has the block, so that the helper can get it. */
static bool is_available(struct world *w, const struct block *block)
{
	for (struct simnode *n = w->nodes; n < w->nodes + w->count; n++)
		if ((world_counts(w, n->no) || n == helper_of(w)) && blocks_is_durable_on(n, block))
			return true;
	return false;
}

/* Return true if the helper is a keeper with enough space, and a writer can sign for it. */
static bool must_promise(struct simnode *member, const struct simnode *helper)
{
	struct world *w = member->w;

	if (w->p->nodes[helper->no].cache ||
	    !keepers_is_helper(member->node->keepers, &helper->config.device.pub))
		return false;
	for (struct simnode *n = w->nodes; n < w->nodes + w->count; n++)
		if (world_counts(w, n->no) &&
		    node_role(member->node, &n->config.device.pub) >= ROLE_WRITER)
			return true;
	return false;
}

bool helping_may_never_promise(struct simnode *member)
{
	const struct simnode *helper = helper_of(member->w);

	if (!helper || !keepers_is_helper(member->node->keepers, &helper->config.device.pub))
		return false;
	return !must_promise(member, helper);
}

/* Before the end, a member may not have heard that the helper has lost its store. */
static void check_files(struct simnode *n, struct simnode *helper, bool at_end)
{
	const bool must = at_end && must_promise(n, helper);
	struct block_list file = {0};

	for (struct inode_id id = {0, 0}; next_file(n, &id, &file);) {
		const bool counts =
			node_holds(n->node, id, &helper->config.device.pub) == COPY_PROMISED;
		bool available = file.count > 0;

		for (uint32_t k = 0; k < file.count; k++) {
			const struct block *block = file.at[k];

			available = available && must && is_available(n->w, block);
			if (counts && !blocks_is_durable_on(helper, block) &&
			    (at_end || !block->excused))
				world_fail(n->w, "node %u: counts on the helper for block %02x%02x",
					   n->no, block->name.b[0], block->name.b[1]);
		}
		if (available && !counts)
			world_fail(n->w, "node %u: the helper has no promise for file %llx.%llu",
				   n->no, (unsigned long long)id.inc, (unsigned long long)id.op);
	}
	free(file.at);
}

void helping_check_promise(struct simnode *member)
{
	struct simnode *helper = helper_of(member->w);

	if (helper && helper->has_kept && member != helper && is_running(member) && !member->stale)
		check_files(member, helper, false);
}

void helping_check_end(struct world *w)
{
	struct simnode *helper = helper_of(w);

	for (uint32_t k = 0; helper && helper->has_kept && k < w->count && !w->failed; k++)
		if (world_counts(w, k) && is_running(&w->nodes[k]))
			check_files(&w->nodes[k], helper, true);
}
