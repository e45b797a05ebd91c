// SPDX-License-Identifier: MIT
/* last_path.c - the path at which a file is, or was last: see last_path.h */
#include "daemon/rpc/last_path.h"
#include "daemon/rpc/tell.h"
#include "replica/tree/cells.h"
#include "replica/tree/history/history_purge.h"

#define YIELD_ROWS 256
#define DELETED_DEPTH_MAX 32 /* deleted directories in a path that is named */

/* Find the name that a deleted inode lost last.  Call it under the folder lock, which it yields. */
static bool find_last_name(struct host *h, struct inode_id id, struct history_name *ret)
{
	struct walk names = history_purge_names(NULL);
	struct history_name name;
	bool found = false;

	for (uint32_t rows = 1; history_names_next(node_view(host_node(h)), &names, &name);
	     rows++) {
		if (inode_equal(name.inode, id) && (!found || name.until.t > ret->until.t)) {
			*ret = name;
			found = true;
		}
		if (rows % YIELD_ROWS)
			continue;
		host_yield(h);
		names.ended = 0; /* it may be about another view */
	}
	return found;
}

/* Set the parent and the name in *ret from the tombstone of a deleted inode. */
static bool find_in_tombstone(struct host *h, struct inode_id id, struct history_name *ret)
{
	struct walk links = cells_links(id);
	auto_link link = {0};
	uint64_t last_t = 0;

	while (cells_links_next(node_view(host_node(h)), &links, &link)) {
		const struct link_head *head = link.heads; /* one writer leaves one head */

		if (!link.count || !head->has_prev || head->o.t < last_t ||
		    bytes_prefix(head->prev.name, bytes_text(NAME_UNNAMED_PREFIX)))
			continue;
		last_t = head->o.t;
		ret->parent = head->prev.parent;
		ret->name_len = (uint16_t)head->prev.name.len;
		memcpy(ret->name, head->prev.name.at, head->prev.name.len);
	}
	return last_t > 0;
}

typedef bool name_finder(struct host *h, struct inode_id id, struct history_name *ret);

static bool find_path(struct host *h, struct inode_id id, name_finder *find_name,
		      char ret[PATHS_ENTRY_MAX])
{
	size_t below = PATHS_ENTRY_MAX - 1; /* the deleted names are collected at the end */
	struct history_name name;
	struct shown entry;

	ret[0] = ret[below] = 0;
	for (unsigned depth = 0; !inode_equal(id, INODE_ROOT); depth++, id = name.parent) {
		if (!view_find(node_view(host_node(h)), id, &entry)) {
			tell_path_of(node_view(host_node(h)), &entry, ret, below);
			break;
		}
		if (depth == DELETED_DEPTH_MAX || !find_name(h, id, &name) ||
		    name.name_len + 1u >= below)
			return false;
		below -= name.name_len + 1u;
		ret[below] = '/';
		memcpy(ret + below + 1, name.name, name.name_len);
	}
	memmove(ret + strlen(ret), ret + below, PATHS_ENTRY_MAX - below);
	return true;
}

bool last_path_find(struct host *h, struct inode_id id, char ret[PATHS_ENTRY_MAX])
{
	return find_path(h, id, find_last_name, ret);
}

bool last_path_find_ignored(struct host *ignored, struct inode_id id, char ret[PATHS_ENTRY_MAX])
{
	return find_path(ignored, id, find_in_tombstone, ret);
}
