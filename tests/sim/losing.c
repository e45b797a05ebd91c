// SPDX-License-Identifier: MIT
/*
 * losing.c - the check of "leave" and "retire", judged from the simulated disks
 *
 * The rule: if the check gives a permit, each block of a shown file that is intact on the subject's
 * disk is intact and durable on another disk.  Damage counts if it is older than the check, and if
 * the releases can report it.  The subject is not removed, so the other oracles still apply.
 */
#include "losing.h"
#include "blocks.h"
#include "replica/parts/copies/node_loss.h"
#include "replica/parts/keeping/node_vouch.h"
#include "simnode.h"
#include "tree.h"
#include <stdlib.h>

#define CHECKS 4 /* in a world */
#define WAITS_MAX 200 /* then the user interrupts the command */

struct command { /* the bytes of TIMER_LOSE */
	struct loss_call call;
	uint32_t subject, waits;
	bool is_last_run;
	uint64_t rotten[SIM_NODES_MAX]; /* the address of each disk's damage at the start */
};

void losing_draw(struct plan *p)
{
	struct dice d = {dice_mix(p->seed ^ 0x6c6f7365)};
	const uint32_t items = p->items_count;

	if (p->tiny || !items || dice_below(&d, 2))
		return;
	/* A liar's receipt proves nothing, and neither does that of a disk that goes back in time.
	 */
	if (plan_lies(p) || plan_has(p, ITEM_RESTORE, ITEM_RESTORE) ||
	    plan_has(p, ITEM_LOSE_STORE, ITEM_LOSE_STORE))
		return;
	for (int k = 0; k < CHECKS; k++) {
		struct item item = {.kind = ITEM_LOSE,
				    .at = p->items[dice_below(&d, items)].at + 1};

		item.arg = dice_u64(&d);
		item.node = (uint32_t)dice_below(&d, p->count);
		item.len = k % 2 ? item.node : dice_below(&d, p->count);
		*plan_add(p) = item;
	}
}

static bool has_other_copy(const struct simnode *asker, const struct command *c,
			   const struct block *block)
{
	const struct world *w = asker->w;

	for (const struct simnode *n = w->nodes; n < w->nodes + w->count; n++) {
		if (n->no == c->subject)
			continue;
		if (simnode_is_rotten(n, &block->name)) {
			if (n->rotten.addr != c->rotten[n->no])
				return true;
		} else if (blocks_is_durable_on(n, block)) {
			return true;
		}
	}
	return false;
}

static void judge_file(struct simnode *n, const struct command *c, const struct leaf *file)
{
	const struct simnode *subject = &n->w->nodes[c->subject];
	const struct block_list *blocks =
		blocks_of(n->w, (struct bytes){file->content, file->content_len});

	for (uint32_t k = 0; k < blocks->count; k++) {
		const struct block *block = blocks->at[k];

		if (!blocks_is_durable_on(subject, block) ||
		    simnode_is_rotten(subject, &block->name))
			continue;
		if (!has_other_copy(n, c, block))
			world_fail(n->w, "node %u: node %u may go, but has the only copy of %s",
				   n->no, c->subject, file->path);
	}
}

static void judge(struct simnode *n, const struct command *c)
{
	char why[256];
	struct tree *tree = tree_of(n, why, sizeof(why));

	if (!tree) {
		world_fail(n->w, "node %u: %s", n->no, why);
		return;
	}
	world_say(n->w, "node %u: node %u may go", n->no, c->subject);
	simnode_sync(n); /* as retire does */
	for (const struct leaf *leaf = tree->at; leaf < tree->at + tree->count; leaf++)
		if (leaf->content_len)
			judge_file(n, c, leaf);
	tree_drop(tree);
}

static void schedule(struct simnode *n, const struct command *c, uint64_t delay)
{
	struct timer *t = world_timer_of(n, TIMER_LOSE, delay);

	t->len = sizeof(*c);
	t->bytes = malloc(t->len);
	assert(t->bytes);
	memcpy(t->bytes, c, t->len);
}

void losing_item(struct simnode *n, uint64_t subject)
{
	const struct world *w = n->w;
	struct command c = {.subject = (uint32_t)(subject % w->count)};

	if (!n->node || n->dying || n->joining || n->role == ROLE_HELPER)
		return;
	c.call = (struct loss_call){.ticket = w->seq,
				    .command = c.subject == n->no ? LOSS_LEAVE : LOSS_RETIRE,
				    .subject = w->nodes[c.subject].config.device.pub,
				    .room = UINT64_MAX};
	for (uint32_t k = 0; k < w->count; k++)
		c.rotten[k] = w->nodes[k].rotten.len ? w->nodes[k].rotten.addr : UINT64_MAX;
	schedule(n, &c, 0);
}

void losing_timer(struct simnode *n, const struct timer *t)
{
	struct command c;

	memcpy(&c, t->bytes, sizeof(c));
	const enum err e = simnode_step(n, &(struct event){.kind = EV_LOSS, .loss = &c.call});

	if (!n->node || n->dying)
		return;
	if (e == ERR_BUSY || (e == ERR_AGAIN && ++c.waits < WAITS_MAX)) {
		schedule(n, &c,
			 e == ERR_BUSY ? 10 : 1000 * (uint64_t)c.waits + n->w->p->delay_usec);
		return;
	}
	if (!e && c.call.report.outcome == LOSS_ACCEPTABLE && !node_vouch_is_leaving(n->node)) {
		c.is_last_run = true;
		node_vouch_set_leaving(n->node, true);
		schedule(n, &c, 0);
		return;
	}
	if (node_loss_permit(n->node, &c.call, false) != PERMIT_NONE)
		judge(n, &c);
	node_loss_end(n->node, &c.call);
	if (c.is_last_run)
		node_vouch_set_leaving(n->node, false);
}
