// SPDX-License-Identifier: MIT
/* node_open_files.c - the open files that delay other work: see node_open_files.h */
#include "replica/parts/query/node_open_files.h"
#include "replica/content/open_files.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/core/core.h"
#include "replica/parts/floor/node_purge.h"
#include "replica/parts/gc/node_tidy.h"

struct search {
	struct blocker_query query;
	struct bytes purged; /* the list of a purge that waits for open files, or empty */
	struct blocker_list *blockers;
};

static bool is_purged(struct bytes list, struct inode_id inode)
{
	for (size_t k = 0; k < purge_list_count(list); k++)
		if (inode_equal(purge_list_at(list, k).inode, inode))
			return true;
	return false;
}

static void add(struct blocker_list *blockers, struct inode_id inode, enum blocker_reason reason)
{
	for (uint32_t k = 0; k < blockers->count; k++)
		if (inode_equal(blockers->files[k].inode, inode))
			return;
	if (blockers->count == BLOCKERS_MAX) {
		blockers->has_more = true;
		return;
	}
	blockers->files[blockers->count].inode = inode;
	blockers->files[blockers->count++].reason = reason;
}

static void add_if_blocking(void *search, const struct open_file *file)
{
	const struct search *s = search;

	if (is_purged(s->purged, file->inode))
		add(s->blockers, file->inode, BLOCKER_PURGED);
	else if (s->query.acknowledgement && file->misses_removal)
		add(s->blockers, file->inode, BLOCKER_REMOVED);
	else if (s->query.acknowledgement && file->borrows)
		add(s->blockers, file->inode, BLOCKER_REPLACED);
	else if (s->query.data_log && file->keeps_data_log)
		add(s->blockers, file->inode, BLOCKER_WRITES);
}

void node_open_files_list(struct node *n, struct blocker_query query, struct blocker_list *ret)
{
	struct search s = {.query = query, .blockers = ret};

	*ret = (struct blocker_list){0};
	if (node_purge_progress(n).phase == PURGE_IN_USE)
		s.purged = node_purge_progress(n).list;
	if (query.acknowledgement || query.data_log || s.purged.len)
		open_files_each(n->content, add_if_blocking, &s);
}

bool node_open_files_withhold(const struct node *n)
{
	return node_tidy_withholds(n);
}

bool node_open_files_are_awaited(struct node *n)
{
	struct purge_status purge;

	node_purge_status(n, &purge);
	return purge.is_requested || purge.phase != PURGE_IDLE || node_checkpoint_is_requested(n);
}

uint32_t node_open_files_outdated(struct node *n, struct outdated_file *ret, uint32_t max)
{
	return outdated_list(n->content, ret, max);
}

enum commit_wait node_open_files_commit_wait(struct node *n, struct inode_id inode)
{
	return open_files_commit_wait(n->content, inode, n->now);
}
