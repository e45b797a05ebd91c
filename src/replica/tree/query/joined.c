// SPDX-License-Identifier: MIT
/* joined.c - see joined.h */
#include "replica/tree/query/joined.h"
#include "replica/tree/merge/dirs.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/query/gitdir.h"
#include "replica/tree/rows.h"
#include "replica/tree/view/trash.h"

/* A directory with more entries counts as having had some, which limits the cost of a search. */
constexpr uint32_t ENTRIES_EXAMINED = 256;

/* Return the head that places a directory, which borrows from link, or NULL if it has none. */
static const struct link_head *find_placement(struct view *v, struct inode_id dir,
					      struct link_row *link)
{
	struct walk w = cells_links(dir);
	const int32_t placed = cells_links_next(v, &w, link) ? reg_placed(link) : -1;

	return placed >= 0 ? &link->heads[placed] : nullptr;
}

/* Return true unless a name has only come into being with knowledge of a rename.  A save by rename
 * keeps the id of the name. */
static bool predates(struct view *v, const struct link_row *name, const struct origin *rename)
{
	const int32_t placed = reg_placed(name);

	if (name->n.t < rename->t || placed < 0)
		return true;
	return !reg_saw(v, &name->heads[placed].o, rename);
}

/* Return true if a directory has an entry that predates a rename. */
static bool had_entries(struct view *v, struct inode_id dir, const struct origin *rename)
{
	struct walk files = {.prefix = rows_key(TABLE_PLACE)};
	struct walk subdirs = {.prefix = rows_key(TABLE_CHILD)};
	uint32_t examined = 0;
	auto_link link = {0};
	struct place_row file;
	struct inode_id subdir;
	struct stamp born;

	rows_key_inode(&files.prefix, dir);
	rows_key_inode(&subdirs.prefix, dir);
	while (cells_places_next(v, &files, &file)) {
		if (++examined > ENTRIES_EXAMINED)
			return true;
		if (cells_link(v, file.i, file.n, &link) && predates(v, &link, rename))
			return true;
	}
	while (dirs_children_next(v, &subdirs, &subdir, &born)) {
		struct walk names = cells_links(subdir);

		if (++examined > ENTRIES_EXAMINED)
			return true;
		if (cells_links_next(v, &names, &link) && predates(v, &link, rename))
			return true;
	}
	return false;
}

/* Return true if a rename has met a directory with entries that its author did not see there. */
static bool has_met_other(struct view *v, const struct parts *parts, const struct origin *rename)
{
	for (uint32_t k = 0; k < MIN(parts->count, JOINED_PARTS_MAX); k++) {
		auto_link link = {0};
		const struct link_head *other = find_placement(v, parts->at[k], &link);

		if (other && reg_concurrent(v, rename, &other->o) &&
		    had_entries(v, parts->at[k], rename))
			return true;
	}
	return false;
}

static void examine_part(struct view *v, const struct parts *parts, struct inode_id dir,
			 struct joined *found)
{
	auto_link link = {0};
	const struct link_head *head = find_placement(v, dir, &link);

	if (!head || !head->has_prev || reg_same_place(&head->prev, &head->place))
		return;
	/* File managers create "New Folder" and rename it.  That is a new directory. */
	if (!had_entries(v, dir, &head->o))
		return;
	if (!has_met_other(v, parts, &head->o))
		return;
	assert(found->count < JOINED_PARTS_MAX);
	struct joined_part *part = &found->at[found->count++];

	*part = (struct joined_part){
		.dir = dir,
		.renamer = head->o.dot.inc,
		.from = {.parent = head->prev.parent, .name_len = (uint16_t)head->prev.name.len}};
	memcpy(part->from.name, head->prev.name.at, head->prev.name.len);
}

bool joined_find(struct view *v, struct inode_id dir, struct joined *ret)
{
	struct inode_id repository;
	auto_parts parts = {0};

	ret->count = 0;
	if (!dirs_parts(v, dir, &parts) || parts.count < 2)
		return false;
	for (uint32_t k = 0; k < MIN(parts.count, JOINED_PARTS_MAX); k++)
		examine_part(v, &parts, parts.at[k], ret);
	if (!ret->count)
		return false;
	/* Both users have deleted a directory that is in the trash, and git merges its own. */
	if (trash_locate(v, parts.at[0], nullptr) || gitdir_enclosing(v, parts.at[0], &repository))
		ret->count = 0;
	return ret->count > 0;
}
