// SPDX-License-Identifier: MIT
/*
 * subdirs.c - list the subdirectories of a directory: see subdirs.h
 *
 * A directory is always shown under the name in its row of TABLE_CHILD, because a file yields the
 * name to it.  A union of directories has the children of all its parts.
 */
#include "replica/tree/query/subdirs.h"
#include "replica/tree/merge/dirs.h"
#include "replica/tree/rows.h"

enum err subdirs_next(struct view *v, struct inode_id dir, struct bytes after, struct shown *ret)
{
	uint8_t buffer[NAME_BYTES_MAX];
	struct bytes first = {buffer, 0}, name;
	auto_parts parts = {0};

	assert(after.len <= NAME_BYTES_MAX);
	v->bad = ERR_OK;
	if (!dirs_parts(v, dir, &parts))
		return v->bad ? v->bad : ERR_NOTDIR;
	for (uint32_t k = 0; k < parts.count; k++) {
		struct rkey key = rows_key_of_inode(TABLE_CHILD, parts.at[k]);
		const size_t within = key.len;
		struct inode_id parent;
		struct rd rest;

		rows_key_after(&key, after);
		if (!rows_next(v, &key, within, false, &key, NULL) ||
		    !rows_key_place(&key, 1, &parent, &name, &rest))
			continue;
		if (first.len && bytes_compare(first, name) <= 0)
			continue;
		assert(name.len <= sizeof(buffer));
		memcpy(buffer, name.at, name.len);
		first.len = name.len;
	}
	if (v->bad)
		return v->bad;
	return first.len ? view_lookup(v, dir, first, ret) : ERR_NOENT;
}
