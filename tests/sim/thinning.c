// SPDX-License-Identifier: MIT
/*
 * thinning.c - see thinning.h
 *
 * A workstation saves two checkpoints again and again, in place or by a rename.  The first device
 * is a keeper with a small disk, and the workstation may be one too.  Laptops leave at any moment,
 * also one after the other, and return over slow links.  Their users edit and rename the
 * checkpoints, preferably one that they show although its blocks are gone.  In some worlds, one
 * device runs release 0.11.0.  Nothing expires, and no user deletes anything.
 *
 * needed.c checks that no device keeps or builds on a version whose blocks are gone.  This file
 * knows only the order of the saves and the disks, and checks each block of a save that a keeper
 * frees:
 *
 * 1. that keeper's disk has been short of space;
 * 2. unless it had receipts, THIN_LAST_VERSIONS + 1 later saves of that checkpoint exist;
 * 3. it is not the last copy of a block that another keeper has dropped on receipts.
 */
#include "thinning.h"
#include "base/duration.h"
#include "blocks.h"
#include "codec/features.h"
#include "codec/thinning_wire.h"
#include "keeping.h"
#include "oracle_impl.h"
#include "replica/node_impl.h"
#include "replica/retention/cache.h"
#include "replica/tree/view/thin.h"
#include "simfile.h"
#include "simnode.h"

enum { NAS, LAPTOP, WORKSTATION }; /* further devices are laptops too */

enum deed { /* the len of an ITEM_JOB */
	    DEED_KEEP,
	    DEED_SAVE_IN_PLACE,
	    DEED_SAVE_BY_RENAME,
	    DEED_CHANGE, /* edit or rename a checkpoint */
	    DEED_CHANGE_LOST /* the same, if one that the device shows has lost a block */
};

constexpr uint32_t CHECKPOINT_BYTES = 6000;
constexpr uint32_t SAVE_STORED = 7000; /* about what one save takes on a disk */

struct checkpoint {
	enum deed deed;
	struct hash sum;
	const struct block_list *blocks; /* NULL until it is a version */
};

/* ---- the plan ---- */

struct draw {
	struct plan *plan;
	struct dice dice;
	uint64_t at;
};

static uint32_t below(struct draw *d, uint64_t bound)
{
	return (uint32_t)dice_below(&d->dice, bound);
}

static void add(struct draw *d, uint64_t pause, enum item_kind kind, uint32_t node, uint64_t len)
{
	d->at += 1 + below(d, pause);
	*plan_add(d->plan) = (struct item){
		.at = d->at, .kind = kind, .node = node, .arg = dice_u64(&d->dice), .len = len};
}

static uint32_t any_laptop(struct draw *d)
{
	const uint32_t k = WORKSTATION + below(d, d->plan->count - WORKSTATION);

	return k == WORKSTATION ? LAPTOP : k;
}

static void draw_saves(struct draw *d, uint32_t count, enum deed usual)
{
	static const enum item_kind faults[] = {ITEM_CUT,  ITEM_BREAK, ITEM_HALF,
						ITEM_KILL, ITEM_POWER, ITEM_COMMIT};

	for (uint32_t k = 0; k < count; k++) {
		const enum deed other = DEED_SAVE_IN_PLACE + DEED_SAVE_BY_RENAME - usual;

		d->at += SIM_SECOND;
		add(d, SIM_SECOND, ITEM_JOB, WORKSTATION, below(d, 16) ? usual : other);
		if (!below(d, 40))
			add(d, SIM_SECOND, faults[below(d, ARRAY_LEN(faults))],
			    below(d, d->plan->count), below(d, 5 * SIM_SECOND));
	}
}

/* Let a laptop leave.  Its absence gets its length when it is known. */
static uint32_t draw_departure(struct draw *d, uint32_t laptop, enum deed usual)
{
	add(d, SIM_SECOND, below(d, 2) ? ITEM_AWAY : ITEM_KILL, laptop, 0);
	const uint32_t item = d->plan->items_count - 1;

	draw_saves(d, below(d, 4), usual);
	return item;
}

static void draw_trip(struct draw *d)
{
	const enum deed usual = DEED_SAVE_IN_PLACE + below(d, 2);
	const uint32_t laptop = any_laptop(d), second = any_laptop(d);

	draw_saves(d, below(d, 6), usual);
	const uint32_t first_item = draw_departure(d, laptop, usual);
	const uint32_t second_item =
		second != laptop ? draw_departure(d, second, usual) : first_item;

	draw_saves(d, 22 + below(d, 16), usual);
	d->at += below(d, 40 * SIM_SECOND);
	if (!below(d, 3))
		add(d, SIM_SECOND, ITEM_JOB, laptop, DEED_CHANGE);
	d->plan->items[first_item].len = d->at - d->plan->items[first_item].at;
	d->plan->items[second_item].len = d->at - d->plan->items[second_item].at;
	for (uint32_t k = 0; k < 60; k++)
		add(d, SIM_SECOND / 5, ITEM_JOB, k % 2 ? laptop : second, DEED_CHANGE_LOST);
	d->at += below(d, 30 * SIM_SECOND);
}

void thinning_draw(struct plan *p)
{
	struct draw d = {.plan = p, .dice = {dice_mix(p->seed)}};

	p->count = 3 + below(&d, 3);
	p->collects = p->erases = true;
	p->chunk = 1024u << below(&d, 3);
	p->delay_usec = below(&d, 100000);
	p->bandwidth = 10000u << below(&d, 3);
	for (uint32_t k = 0; k < p->count; k++)
		p->nodes[k] = (struct plan_node){.role = k ? ROLE_WRITER : ROLE_ADMIN,
						 .rules = RULES_SUPPORTED,
						 .keep_ms = 30 * DAY_MS};
	p->nodes[NAS].cache = CACHE_BLOCK_BYTES + (17 + below(&d, 6)) * SAVE_STORED;
	add(&d, 1, ITEM_JOB, NAS, DEED_KEEP);
	/* Only a small disk makes the workstation drop its copies, so that blocks can be lost. */
	p->nodes[WORKSTATION].cache = below(&d, 8) ? (4 + below(&d, 20)) * SAVE_STORED : 0;
	if (!below(&d, 3))
		add(&d, 1, ITEM_JOB, WORKSTATION, DEED_KEEP);
	d.at += 5 * SIM_SECOND;
	for (uint32_t trips = 1 + below(&d, 2); trips > 0; trips--)
		draw_trip(&d);
}

bool thinning_is_planned(const struct plan *p)
{
	return plan_has(p, ITEM_JOB, ITEM_JOB);
}

/* ---- releases ---- */

static bool is_old(const struct simnode *n)
{
	return dice_mix(n->w->p->seed) % 16 == n->no && n->no != NAS;
}

bool thinning_admits(struct simnode *n, struct event *ev)
{
	struct world *w = n->w;

	if (!n->config.thin_early_bytes)
		return true;
	if (ev->kind == EV_HISTORY)
		return !is_old(n) || !thinning_wire_matches(ev->body);
	const struct peer *peer =
		ev->kind == EV_FEATURES ? spread_find(n->node->spread, ev->peer) : nullptr;

	for (const struct simnode *m = w->nodes; peer && m < w->nodes + w->count; m++)
		if (device_equal(&m->config.device.pub, &peer->device) && !is_old(m) && !is_old(n))
			ev->features |= FEATURE_THINNING;
	return true;
}

/* ---- users ---- */

static struct bytes name_of(enum deed deed)
{
	return bytes_text(deed == DEED_SAVE_IN_PLACE ? "in-place" : "renamed");
}

static void rename_in_root(struct simnode *n, struct bytes from, struct bytes to)
{
	struct event ev = {.kind = EV_RENAME};

	ev.rename.from_dir = ev.rename.to_dir = INODE_ROOT;
	ev.rename.from = from;
	ev.rename.to = to;
	simfile_prune(n);
	simfile_removed(n);
	world_say(n->w, "node %u: renames %.*s: %s", n->no, (int)from.len, (const char *)from.at,
		  err_text(simnode_step(n, &ev)));
}

static void save(struct simnode *n, enum deed deed)
{
	static uint8_t contents[CHECKPOINT_BYTES];
	struct checkpoint checkpoint = {.deed = deed};
	struct event make = {.kind = EV_MAKE};
	char temporary[32];
	struct shown old;

	dice_bytes(&n->w->dice, contents, sizeof(contents));
	oracle_sum(BYTES_OF(contents), &checkpoint.sum);
	wr_raw(&n->w->checkpoints, &checkpoint, sizeof(checkpoint));
	simfile_prune(n);
	simfile_removed(n);
	if (deed == DEED_SAVE_IN_PLACE &&
	    !view_lookup(node_view(n->node), INODE_ROOT, name_of(deed), &old)) {
		simfile_put(n, old.id, BYTES_OF(contents));
		return;
	}
	(void)snprintf(temporary, sizeof(temporary), "new%zu", n->w->checkpoints.len);
	make.make.dir = INODE_ROOT;
	make.make.name = bytes_text(temporary);
	make.make.what = (struct make){.type = TYPE_FILE, .mode = 0644};
	if (simnode_step(n, &make))
		return;
	simfile_put(n, make.make.inode, BYTES_OF(contents));
	rename_in_root(n, bytes_text(temporary), name_of(deed));
}

static bool has_lost_block(struct simnode *n, struct inode_id file)
{
	struct view_attr attr;

	if (view_stat(node_view(n->node), file, &attr))
		return false;
	const struct block_list *list = blocks_of(n->w, attr.content);

	for (uint32_t k = 0; k < list->count; k++)
		if (list->at[k]->lost)
			return true;
	return false;
}

static void change(struct simnode *n, bool only_lost)
{
	for (enum deed deed = DEED_SAVE_IN_PLACE; deed <= DEED_SAVE_BY_RENAME; deed++) {
		struct shown entry;

		if (view_lookup(node_view(n->node), INODE_ROOT, name_of(deed), &entry))
			continue;
		if (only_lost && !has_lost_block(n, entry.id))
			continue;
		world_say(n->w, "node %u: changes a%s checkpoint", n->no, only_lost ? " lost" : "");
		if (deed == DEED_SAVE_BY_RENAME) {
			rename_in_root(n, name_of(deed), bytes_text("best"));
			continue;
		}
		simfile_hold(n, entry.id);
		simfile_edit_held(n);
	}
}

void thinning_item(struct simnode *n, const struct item *item)
{
	if (!n->node || n->dying || n->stopping || !node_may_write(n->node))
		return;
	if (item->len == DEED_KEEP) {
		n->has_kept = true;
		(void)simnode_step(n, &(struct event){.kind = EV_KEEP, .hold = {INODE_ROOT, true}});
	} else if (item->len == DEED_SAVE_IN_PLACE || item->len == DEED_SAVE_BY_RENAME) {
		save(n, (enum deed)item->len);
	} else {
		change(n, item->len == DEED_CHANGE_LOST);
		return;
	}
	/* The daemon measures a disk that is nearly full at each write, and every two seconds. */
	keeping_set_policy(n);
	keeping_set_policy(&n->w->nodes[NAS]);
}

/* ---- the check ---- */

static struct checkpoint *end_of(const struct world *w)
{
	return (struct checkpoint *)(void *)(w->checkpoints.at + w->checkpoints.len);
}

void thinning_sealed(struct simnode *n, struct bytes manifest)
{
	struct world *w = n->w;
	struct hash sum;

	if (!w->checkpoints.len || !oracle_content_sum(w, manifest, &sum))
		return;
	for (struct checkpoint *c = (void *)w->checkpoints.at; c < end_of(w); c++)
		if (memcmp(&c->sum, &sum, sizeof(sum)) == 0)
			c->blocks = blocks_of(w, manifest);
}

static const struct checkpoint *find_checkpoint(const struct world *w, const struct block *block)
{
	for (const struct checkpoint *c = (void *)w->checkpoints.at; c < end_of(w); c++)
		for (uint32_t k = 0; c->blocks && k < c->blocks->count; k++)
			if (c->blocks->at[k] == block)
				return c;
	return nullptr;
}

static uint32_t count_later_saves(const struct world *w, const struct checkpoint *checkpoint)
{
	uint32_t count = 0;

	for (const struct checkpoint *c = checkpoint + 1; c < end_of(w); c++)
		count += c->deed == checkpoint->deed;
	return count;
}

/* Return true if a record of a save has reached another device, so it was not lost in a crash. */
static bool was_shared(const struct world *w, const struct block *block)
{
	for (const struct simnode *m = w->nodes; m < w->nodes + w->count; m++)
		if (m->no != block->author && blocks_is_durable_on(m, block))
			return true;
	return false;
}

void thinning_freed(struct simnode *n, const struct action *a)
{
	struct world *w = n->w;
	struct block *block = blocks_find(w, &a->stored.name);
	const struct checkpoint *c =
		block && w->checkpoints.len ? find_checkpoint(w, block) : nullptr;

	if (!c || !n->has_kept || (n->no == block->author && !was_shared(w, block)))
		return;
	if (!n->was_short)
		world_fail(w, "node %u: frees a checkpoint, although its disk has room", n->no);
	if (a->stored.reason == FREE_RECEIPT) {
		block->was_yielded = true;
		w->counts[COUNT_YIELDED]++;
		return;
	}
	w->counts[COUNT_THINNED]++;
	if (count_later_saves(w, c) <= THIN_LAST_VERSIONS)
		world_fail(w, "node %u: thins one of the last versions of a checkpoint", n->no);
	if (block->was_yielded && !blocks_has_copy(n, block))
		world_fail(w, "node %u: thins a checkpoint that another keeper has left to it",
			   n->no);
}
