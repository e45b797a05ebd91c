// SPDX-License-Identifier: MIT
/* trash.c - see trash.h */
#include "replica/tree/view/trash.h"
#include "replica/tree/rows.h"

bool trash_may_exist(struct view *v)
{
	struct rkey prefix = rows_key_of_inode(TABLE_CHILD, INODE_ROOT);

	rows_key_part(&prefix, bytes_text(TRASH_PATH_PREFIX));
	return rows_any(v, &prefix);
}

enum trash_level trash_locate(struct view *v, struct inode_id dir, struct inode_id *entry)
{
	struct inode_id path[TRASH_PATH_NAMES_MAX] = {0}, parent; /* the start of its path */
	struct trash_path parsed = {0};
	uint32_t depth = 0;
	auto_dir d = {0};

	for (; dirs_parent(v, dir, &parent); dir = parent, depth++) {
		memmove(path + 1, path, sizeof(path) - sizeof(*path));
		path[0] = dir;
	}
	for (uint32_t k = 0; k < depth && parsed.state != TRASH_DECIDED; k++) {
		assert(k < ARRAY_LEN(path));
		if (!cells_dir(v, path[k], &d))
			return TRASH_OUTSIDE;
		parsed = trash_path_append(parsed, dirs_effective(&d)->name);
		if (entry && parsed.level == TRASH_ENTRY)
			*entry = path[k];
	}
	return parsed.level;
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

/* A directory's files are read first, and then its subdirectories. */
static bool is_reading_files(const struct trash_walk *w)
{
	const uint8_t table = w->rows.prefix.b[0];

	assert(table == TABLE_PLACE || table == TABLE_CHILD); /* the walk has begun */
	return table == TABLE_PLACE;
}

/* Continue in the parent, after the current directory.  Returns false if the walk has ended. */
static bool leave_dir(struct view *v, struct trash_walk *w)
{
	auto_dir d = {0};

	if (inode_equal(w->dir, w->top))
		return false;
	if (!cells_dir(v, w->dir, &d)) /* it was collected while the walk was paused */
		return false;
	const struct place *at = dirs_effective(&d);

	w->dir = at->parent;
	w->rows = (struct walk){.prefix = rows_key_of_inode(TABLE_CHILD, w->dir),
				.at = dirs_children(w->dir, at->name).prefix,
				.begun = true};
	rows_key_inode(&w->rows.at, d.id);
	return true;
}

bool trash_walk_next(struct view *v, struct trash_walk *w, struct place_row *ret)
{
	if (is_reading_files(w)) {
		if (cells_places_next(v, &w->rows, ret))
			return true;
		w->rows = (struct walk){.prefix = rows_key_of_inode(TABLE_CHILD, w->dir)};
	}
	ret->type = TYPE_DIR;
	while (!dirs_children_next(v, &w->rows, &ret->i, &ret->at))
		if (!leave_dir(v, w))
			return false;
	return true;
}
