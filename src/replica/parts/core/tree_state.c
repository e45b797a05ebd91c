// SPDX-License-Identifier: MIT
/* tree_state.c - the changes of the visible tree in one step: see tree_state.h */
#include "replica/parts/core/tree_state.h"
#include "base/room.h"

void tree_state_changed(void *tree_state, const struct change *c)
{
	struct tree_state *tree = tree_state;
	struct tree_changes *all = &tree->changes;

	if (tree->step->replaying)
		return;
	struct change *at = room_for_one(all->at, all->count, &all->room, sizeof(*at));
	if (!at) {
		all->is_lost = true;
		return;
	}
	all->at = at;
	at[all->count++] = *c;
}

void tree_state_lose_change(struct tree_state *tree)
{
	tree->changes.is_lost = true;
}

void tree_state_undo_changes(struct tree_state *tree, uint32_t count)
{
	tree->changes.count = count;
}

void tree_state_clear_changes(struct tree_state *tree)
{
	tree->changes.count = 0;
	tree->changes.is_lost = false;
}
