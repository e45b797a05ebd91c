// SPDX-License-Identifier: MIT
/* node_emptied.c - see node_emptied.h */
#include "replica/parts/query/node_emptied.h"
#include "replica/oplog/log_base.h"
#include "replica/parts/core/core.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/rows.h"

/* Return true if the end of a name was part of the removal.  row is its key in the history. */
static bool is_part_of_removal(struct node *n, const struct emptied *sides,
			       const struct history_name *end, const struct rkey *row)
{
	const struct device_id mover = node_author_device(n, sides->move.dot.inc);
	const struct device_id ender = node_author_device(n, end->until.inc);
	auto_wr value = {0};

	if (end->moved) /* the entry still exists, or was deleted somewhere else */
		return false;
	if (device_equal(&ender, &mover))
		return false;
	if (end->until.t > sides->removal.t)
		return false;
	if (!rows_get(n->view, row, &value))
		return false;
	struct origin record = {.dot = history_writer_of(n->view, row, wr_view(&value)),
				.t = end->until.t};

	(void)log_dots_find(n->log, record.dot, &record.in);
	/* A checkpoint may name an earlier bundle than the true one.  In doubt, offer the entry. */
	if (log_base_has(n->log, record.in))
		record.in.seq = vector_get(log_base_cut(n->log), record.in.inc);
	return !reg_saw(n->view, &sides->move, &record);
}

bool node_emptied_lost(struct node *n, const struct emptied *sides, const struct past_dir *dir,
		       struct bytes name, struct past_entry *ret)
{
	struct history_name end;

	if (past_lookup(n->view, dir, name, PAST_NOW, ret) || !ret->ended)
		return false;
	if (bytes_prefix(name, bytes_text(NAME_UNNAMED_PREFIX)))
		return false;
	if (ret->type == TYPE_DIR && view_is_shown(n->view, ret->inode))
		return false;
	/* Several devices may have ended the name. */
	for (uint32_t k = 0; k < dir->count; k++) {
		struct walk ends = history_names(dir->at[k], name);

		while (history_names_next(n->view, &ends, &end))
			if (inode_equal(end.inode, ret->inode) && end.until.t > ret->from_t &&
			    !is_part_of_removal(n, sides, &end, &ends.at))
				return false;
	}
	return true;
}
