// SPDX-License-Identifier: MIT
/* trashinfo.c - see trashinfo.h */
#include "fuse/union/trashinfo.h"
#include "fuse/ignore/builtin.h"
#include "replica/tree/cells.h"

#define SUFFIX ".trashinfo"

struct bytes trashinfo_subject(struct bytes name)
{
	const size_t len = name.len - MIN(name.len, strlen(SUFFIX));

	return (struct bytes){name.at,
			      len && !memcmp(name.at + len, SUFFIX, strlen(SUFFIX)) ? len : 0};
}

static bool find_entry(struct trees *t, struct inode_id info, struct bytes name, struct shown *ret)
{
	auto_wr path = {0};

	if (trees_path(t, info, &path) || builtin_trash_depth(wr_view(&path)) != 2)
		return false;
	const char *at = (const char *)path.at, *end = at + path.len;

	for (ret->id = INODE_ROOT; at + strlen(at) + 1 < end; at += strlen(at) + 1)
		if (trees_lookup(t, ret->id, bytes_text(at), ret))
			return false;
	return strcmp(at, "info") == 0 && !trees_lookup(t, ret->id, bytes_text("files"), ret) &&
	       !trees_lookup(t, ret->id, name, ret);
}

static bool was_moved_here(struct node *n, struct inode_id id)
{
	struct walk links = cells_links(id);
	char author[MEMBER_NAME_MAX + 1];
	auto_link l = {0};

	while (cells_links_next(node_view(n), &links, &l))
		for (uint32_t k = 0; k < l.count; k++)
			if (node_author(n, l.heads[k].o.dot.inc, author))
				return true;
	return false;
}

bool trashinfo_is_foreign(struct trees *t, struct inode_id dir, struct bytes name)
{
	struct shown s;

	trees_lock(t);
	const bool is = find_entry(t, dir, trashinfo_subject(name), &s) &&
			!trees_is_private(t, s.id) &&
			!was_moved_here(host_node(trees_host(t, s.id)), s.id);

	trees_unlock(t);
	return is;
}
