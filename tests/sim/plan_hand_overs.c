// SPDX-License-Identifier: MIT
/*
 * plan_hand_overs.c - see plan_hand_overs.h
 *
 * Half of the crashes and stops become hand-overs.  Few of those would meet an open file, so
 * programs also hold files open across the items that can take a file from them, and write to the
 * files after a hand-over.
 */
#include "plan_hand_overs.h"

#define HELD_FILES_MAX 3
#define HAND_OVERS_MAX 3

static struct item *add(struct plan *p, struct dice *d, uint64_t at, enum item_kind kind,
			uint32_t node)
{
	struct item *i = plan_add(p);

	*i = (struct item){.at = at, .kind = kind, .node = node, .arg = dice_u64(d)};
	return i;
}

/* Return one in how many items of a kind get open files; 0 for none. */
static uint32_t rarity(enum item_kind kind)
{
	switch ((int)kind) {
	case ITEM_RESTORE:
	case ITEM_DISMISS:
	case ITEM_INVITE_AGAIN:
	case ITEM_JOIN:
	case ITEM_HOLD:
		return 1;
	case ITEM_ROLE:
	case ITEM_EXPEL:
	case ITEM_RETIRE:
	case ITEM_REJECT:
	case ITEM_PURGE:
		return 2;
	case ITEM_ACCEPT:
	case ITEM_TRUNCATE:
	case ITEM_REMOVE:
	case ITEM_RESOLVE:
	case ITEM_COLLECT:
		return 8;
	default:
		return 0;
	}
}

/* Return when a program opens its files: before an item, or as soon as the device is up again. */
static uint64_t opening_time(struct dice *d, const struct item *cause)
{
	const uint64_t distance = dice_duration(d, 3, 21);

	if (cause->kind == ITEM_RESTORE || cause->kind == ITEM_JOIN)
		return cause->at + cause->len + distance;
	return cause->at - MIN(cause->at, distance);
}

static void hold_across(struct plan *p, struct dice *d, struct item cause)
{
	const bool on_same_node = rarity(cause.kind) == 1;
	const uint32_t node = on_same_node ? cause.node : (uint32_t)dice_below(d, p->count);
	const uint64_t opened = opening_time(d, &cause), from = MAX(opened, cause.at);
	uint64_t last = from;

	if (p->nodes[node].lies)
		return;
	for (uint64_t k = 1 + dice_below(d, HAND_OVERS_MAX); k > 0; k--) {
		const bool waits = p->checkpoint_bytes && dice_below(d, 2);
		const uint64_t at = waits ? opened + 1 : from + dice_duration(d, 16, 26);

		add(p, d, at, ITEM_HAND_OVER, node)->waits = waits;
		last = MAX(last, at);
	}
	for (uint64_t k = 1 + dice_below(d, HELD_FILES_MAX); k > 0; k--) {
		struct item *hold = add(p, d, opened, ITEM_HOLD, node);
		/* Acts with the same arg pick the same file. */
		const uint64_t file = hold->arg = k == 1 ? cause.arg : hold->arg;
		const uint32_t other = (uint32_t)dice_below(d, p->count);
		const uint64_t changed = opened + dice_duration(d, 16, 25);

		if (dice_below(d, 2))
			add(p, d, changed, dice_below(d, 3) ? ITEM_REMOVE : ITEM_WRITE, other)
				->arg = file;
		add(p, d, last + dice_duration(d, 16, 26), ITEM_EDIT_HELD, node);
	}
}

void plan_hand_overs_add(struct plan *p, uint64_t seed)
{
	struct dice d = {dice_mix(seed ^ 0x686f)};
	const uint32_t count = p->items_count;

	for (uint32_t k = 0; k < count; k++) {
		struct item *i = &p->items[k];

		if (i->kind >= ITEM_POWER && i->kind <= ITEM_STOP && dice_below(&d, 2))
			i->kind = ITEM_HAND_OVER;
		else if (!i->early && rarity(i->kind) && !dice_below(&d, rarity(i->kind)))
			hold_across(p, &d, *i);
	}
}
