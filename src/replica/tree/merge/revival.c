// SPDX-License-Identifier: MIT
/* revival.c - whether a held change would bring a removed file back: see revival.h */
#include "replica/tree/merge/revival.h"
#include "replica/tree/history/history.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/rows.h"

/* STORED(0.1.0): an absent member with that release still shows a disputed file. */
static bool revives(struct view *v, const struct inode_row *file, const struct origin *removal,
		    bool has_old_member)
{
	const enum fate fate = reg_fate_with(v, file, removal);

	return fate == FATE_KEPT || (fate == FATE_DISPUTED && has_old_member);
}

bool revival_is_possible(struct view *v, const struct inode_row *file, bool has_old_member)
{
	struct walk removals = history_held_removals(file->id);
	struct origin removal;

	while (history_held_removals_next(v, &removals, &removal))
		if (revives(v, file, &removal, has_old_member))
			return true;
	return history_has_held(v, file->id);
}

void revival_prune(struct view *v, const struct inode_row *file, bool has_old_member)
{
	struct walk removals = history_held_removals(file->id);
	struct origin removal;

	while (history_held_removals_next(v, &removals, &removal))
		if (!revives(v, file, &removal, has_old_member))
			rows_del(v, &removals.at);
}

bool revival_was_possible(struct view *v, struct inode_id file)
{
	const struct walk removals = history_held_removals(file);

	return history_has_held(v, file) || rows_any(v, &removals.prefix);
}
