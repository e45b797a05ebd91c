// SPDX-License-Identifier: MIT
/* replaced.c - see replaced.h */
#include "replica/tree/query/replaced.h"
#include "replica/tree/merge/place.h"
#include "replica/tree/query/past.h"

static bool has_conflict_copy(struct view *v, const struct shown *entry)
{
	const struct past_dir dir = {.count = 1, .at = {entry->at}};
	const struct bytes name = {entry->name, entry->name_len};
	uint8_t other[NAME_BYTES_MAX];
	struct shown copy;

	for (size_t len = 0; !past_next_conflict_name(v, &dir, name, other, &len);)
		if (!view_lookup(v, entry->at, (struct bytes){other, len}, &copy))
			return true;
	return false;
}

static bool has_seen_contents(struct view *v, const struct origin *record, struct inode_id file)
{
	auto_inode inode = {};

	if (!cells_inode(v, file, &inode) || inode.heads_count != 1)
		return false;
	return reg_saw(v, record, &inode.heads[0].o);
}

bool replaced_find_successor(struct view *v, const struct shown *file, struct inode_id *ret)
{
	auto_link link = {};

	if (file->type != TYPE_FILE || file->kind != SHOWN_LINK || file->suffixed)
		return false;
	if (!cells_link(v, file->id, file->n, &link))
		return false;
	for (const struct link_head *head = link.heads; head < link.heads + link.count; head++) {
		auto_showing other = {};

		if (head->has_place || !head->has_prev) /* It is no removal. */
			continue;
		if (place_lookup(v, head->prev.parent, head->prev.name, &other))
			continue;
		/* A file that replaces another takes over its name id. */
		if (other.s.kind != SHOWN_LINK || name_id_compare(other.s.n, file->n) != 0)
			continue;
		if (inode_equal(other.s.id, file->id))
			continue;
		*ret = other.s.id;
		return has_seen_contents(v, &head->o, file->id) && !has_conflict_copy(v, &other.s);
	}
	return false;
}
