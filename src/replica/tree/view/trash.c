// SPDX-License-Identifier: MIT
/* trash.c - see trash.h */
#include "replica/tree/view/trash.h"
#include "replica/tree/rows.h"

bool trash_may_exist(struct view *v)
{
	struct rkey prefix = rows_key_of_inode(TABLE_CHILD, INODE_ROOT);

	rows_key_part(&prefix, bytes_text(".Trash"));
	return rows_any(v, &prefix);
}

/* Return true if the name of a directory is a prefix, followed by a number if has_uid is set. */
static bool is_named(struct view *v, struct inode_id dir, const char *prefix, bool has_uid)
{
	auto_dir d = {0};

	if (!cells_dir(v, dir, &d))
		return false;
	const struct bytes name = dirs_effective(&d)->name;

	for (size_t k = strlen(prefix); k < name.len; k++)
		if (name.at[k] < '0' || name.at[k] > '9')
			return false;
	return bytes_prefix(name, bytes_text(prefix)) && has_uid == (name.len > strlen(prefix));
}

enum trash_level trash_locate(struct view *v, struct inode_id dir, struct inode_id *entry)
{
	struct inode_id path[TRASH_ENTRY + 1] = {0}, parent; /* the start of its path */
	uint32_t depth = 0;

	for (; dirs_parent(v, dir, &parent); dir = parent, depth++) {
		memmove(path + 1, path, sizeof(path) - sizeof(*path));
		path[0] = dir;
	}
	const bool is_nested = depth && is_named(v, path[0], ".Trash", false);

	if (is_nested && depth == 1)
		return TRASH_TOP;
	if (!depth || !is_named(v, path[is_nested], is_nested ? "" : ".Trash-", true))
		return TRASH_OUTSIDE;
	if (entry)
		*entry = path[TRASH_BIN + is_nested];
	return MIN(depth - is_nested, (uint32_t)TRASH_ENTRY);
}

void trash_walk_enter(struct trash_walk *w, struct inode_id dir)
{
	w->dir = dir;
	w->rows = (struct walk){.prefix = rows_key_of_inode(TABLE_PLACE, dir)};
}

void trash_walk_begin(struct trash_walk *w, struct inode_id top)
{
	w->top = top;
	trash_walk_enter(w, top);
}

bool trash_walk_next(struct view *v, struct trash_walk *w, struct place_row *ret)
{
	auto_dir d = {0};

	if (w->rows.prefix.b[0] == TABLE_PLACE) {
		if (cells_places_next(v, &w->rows, ret))
			return true;
		w->rows = (struct walk){.prefix = rows_key_of_inode(TABLE_CHILD, w->dir)};
	}
	ret->type = TYPE_DIR;
	while (!dirs_children_next(v, &w->rows, &ret->i, &ret->at)) {
		if (inode_equal(w->dir, w->top) || !cells_dir(v, w->dir, &d))
			return false;
		w->dir = dirs_effective(&d)->parent;
		w->rows =
			(struct walk){.prefix = rows_key_of_inode(TABLE_CHILD, w->dir),
				      .at = dirs_children(w->dir, dirs_effective(&d)->name).prefix,
				      .begun = true};
		rows_key_inode(&w->rows.at, d.id);
	}
	return true;
}
