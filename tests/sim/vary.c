// SPDX-License-Identifier: MIT
/* vary.c - see vary.h */
#include "vary.h"
#include "plan_checkpoints.h"

#define CHANGES_MAX 12
#define BURST_MAX 6

static uint64_t time_near(struct dice *d, uint64_t at)
{
	const uint64_t distance = dice_duration(d, 3, 25);

	return dice_below(d, 3) ? at + distance : at - MIN(at, distance);
}

/* Add an item shortly before or after another one, and often on the same device. */
static void add_near(struct plan *p, struct dice *d, struct item near, struct item added)
{
	/* Two restarts with the same arg would give the daemon the same random numbers. */
	const bool restarts = added.kind >= ITEM_POWER && added.kind <= ITEM_STOP;

	added.at = time_near(d, near.at);
	/* The same arg picks the same file. */
	added.arg = dice_below(d, 4) || restarts ? dice_u64(d) : near.arg;
	added.node = dice_below(d, 2) ? near.node : (uint32_t)dice_below(d, p->count);
	if (!p->nodes[added.node].lies)
		*plan_add(p) = added;
}

static struct item any_edit(const struct plan *p, struct dice *d)
{
	static const enum item_kind kinds[] = {
		ITEM_MAKE,   ITEM_MAKE,   ITEM_WRITE, ITEM_WRITE,     ITEM_REMOVE, ITEM_REMOVE,
		ITEM_RENAME, ITEM_RENAME, ITEM_LINK,  ITEM_MKDIR,     ITEM_CHMOD,  ITEM_RESOLVE,
		ITEM_FSYNC,  ITEM_GO_ON,  ITEM_HOLD,  ITEM_EDIT_HELD, ITEM_UNDO};
	const enum item_kind kind = kinds[dice_below(d, ARRAY_LEN(kinds))];

	return (struct item){.kind = kind >= ITEM_UNDO && !p->collects ? ITEM_WRITE : kind};
}

/* Add several edits by one device, which often concern each other's files. */
static void add_burst(struct plan *p, struct dice *d, struct item near)
{
	const uint32_t node = dice_below(d, 3) ? near.node : (uint32_t)dice_below(d, p->count);
	uint64_t at = time_near(d, near.at);

	for (uint64_t left = 2 + dice_below(d, BURST_MAX - 1); left && !p->nodes[node].lies;
	     left--) {
		const enum item_kind kind = any_edit(p, d).kind;

		*plan_add(p) =
			(struct item){.at = at, .kind = kind, .node = node, .arg = dice_u64(d)};
		at += dice_duration(d, 10, 24);
	}
}

static struct item any_fault(const struct plan *p, struct dice *d)
{
	static const enum item_kind kinds[] = {
		ITEM_POWER,    ITEM_KILL,  ITEM_CRASH,   ITEM_CRASH,  ITEM_STOP,
		ITEM_BREAK,    ITEM_AWAY,  ITEM_FULL,    ITEM_COMMIT, ITEM_TRUNCATE,
		ITEM_TRUNCATE, ITEM_PURGE, ITEM_COLLECT, ITEM_AUDIT};
	struct item i = {.kind = kinds[dice_below(d, ARRAY_LEN(kinds))]};

	if ((i.kind >= ITEM_TRUNCATE && !p->checkpoint_bytes) ||
	    (i.kind == ITEM_COLLECT && !p->collects))
		i.kind = ITEM_COMMIT;
	if (i.kind == ITEM_AWAY || i.kind == ITEM_FULL) {
		i.len = dice_duration(d, 13, 25);
	} else if (i.kind >= ITEM_POWER && i.kind <= ITEM_STOP) {
		i.len = dice_duration(d, 13, 22);
		i.waits = p->checkpoint_bytes && !dice_below(d, 3);
	}
	return i;
}

/* Return false for the items that depend on their order, or on a pause around them. */
static bool may_move(enum item_kind kind)
{
	return kind != ITEM_IMAGE && kind != ITEM_RESTORE && kind != ITEM_JOIN &&
	       kind != ITEM_DISMISS && kind != ITEM_INVITE_AGAIN && kind != ITEM_SKIP;
}

static void change_item(struct plan *p, struct dice *d, struct item *i)
{
	const uint64_t percent = dice_below(d, 100);

	if (percent < 10) {
		i->arg = dice_u64(d);
	} else if (percent < 20) {
		i->at = may_move(i->kind) ? time_near(d, i->at) : i->at;
	} else if (percent < 25) {
		p->items_count--;
		memmove(i, i + 1, (size_t)(p->items + p->items_count - i) * sizeof(*i));
	} else if (percent < 40) {
		add_burst(p, d, *i);
	} else if (percent < 45 && p->checkpoint_bytes) {
		const uint64_t from = time_near(d, i->at);

		plan_checkpoints_add_return(p, dice_u64(d), from, dice_duration(d, 23, 27));
	} else {
		add_near(p, d, *i, percent < 65 ? any_edit(p, d) : any_fault(p, d));
	}
}

static void change_world(struct plan *p, struct dice *d)
{
	if (!dice_below(d, 8))
		p->delay_usec = dice_below(d, 4) ? dice_duration(d, 9, 18) : 0;
	if (!dice_below(d, 8))
		p->unsynced = !p->unsynced;
	if (!dice_below(d, 8) && p->checkpoint_bytes)
		p->checkpoint_bytes = 256u << dice_below(d, 5);
}

void vary_plan(struct plan *p, uint64_t seed)
{
	struct dice d = {dice_mix(seed)};

	if (!dice_below(&d, 3))
		p->seed += seed;
	change_world(p, &d);
	for (uint64_t left = 1 + dice_below(&d, CHANGES_MAX); left && p->items_count; left--) {
		struct item *i = &p->items[dice_below(&d, p->items_count)];

		if (!i->early)
			change_item(p, &d, i);
	}
}
