// SPDX-License-Identifier: MIT
/* vary.c - see vary.h */
#include "vary.h"

#define CHANGES_MAX 8

/* Return a time between 2^low and 2^high microseconds.  All magnitudes are equally likely. */
static uint64_t any_duration(struct dice *d, unsigned low, unsigned high)
{
	const uint64_t least = UINT64_C(1) << (low + dice_below(d, high - low));

	return least + dice_below(d, least);
}

static uint64_t time_near(struct dice *d, uint64_t at)
{
	const uint64_t distance = any_duration(d, 3, 25);

	return dice_below(d, 3) ? at + distance : at - MIN(at, distance);
}

/* Add an item shortly before or after another one, and often on the same device. */
static void add_near(struct plan *p, struct dice *d, struct item near, struct item added)
{
	added.at = time_near(d, near.at);
	added.arg = dice_u64(d);
	added.node = dice_below(d, 2) ? near.node : (uint32_t)dice_below(d, p->count);
	if (!p->nodes[added.node].lies)
		*plan_add(p) = added;
}

static struct item any_edit(const struct plan *p, struct dice *d)
{
	static const enum item_kind kinds[] = {ITEM_MAKE,   ITEM_WRITE,    ITEM_WRITE, ITEM_REMOVE,
					       ITEM_RENAME, ITEM_MKDIR,    ITEM_FSYNC, ITEM_GO_ON,
					       ITEM_HOLD,   ITEM_EDIT_HELD};
	const enum item_kind kind = kinds[dice_below(d, ARRAY_LEN(kinds))];

	return (struct item){.kind = kind >= ITEM_HOLD && !p->collects ? ITEM_WRITE : kind};
}

static struct item any_fault(const struct plan *p, struct dice *d)
{
	static const enum item_kind kinds[] = {ITEM_POWER,  ITEM_KILL,     ITEM_CRASH,   ITEM_CRASH,
					       ITEM_STOP,   ITEM_BREAK,    ITEM_AWAY,    ITEM_FULL,
					       ITEM_COMMIT, ITEM_TRUNCATE, ITEM_TRUNCATE};
	struct item i = {.kind = kinds[dice_below(d, ARRAY_LEN(kinds))]};

	if (i.kind == ITEM_TRUNCATE && !p->checkpoint_bytes)
		i.kind = ITEM_COMMIT;
	if (i.kind == ITEM_AWAY || i.kind == ITEM_FULL) {
		i.len = any_duration(d, 13, 25);
	} else if (i.kind >= ITEM_POWER && i.kind <= ITEM_STOP) {
		i.len = any_duration(d, 13, 22);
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
	} else {
		add_near(p, d, *i, percent < 55 ? any_edit(p, d) : any_fault(p, d));
	}
}

void vary_plan(struct plan *p, uint64_t seed)
{
	struct dice d = {dice_mix(seed)};

	if (!dice_below(&d, 3))
		p->seed += seed;
	for (uint64_t left = 1 + dice_below(&d, CHANGES_MAX); left && p->items_count; left--) {
		struct item *i = &p->items[dice_below(&d, p->items_count)];

		if (!i->early)
			change_item(p, &d, i);
	}
}
