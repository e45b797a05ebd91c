// SPDX-License-Identifier: MIT
/* node_open_files.c - the open files that delay other work: see node_open_files.h */
#include "replica/node_open_files.h"
#include "replica/content/open_files.h"
#include "replica/node_checkpoint.h"
#include "replica/node_impl.h"
#include "replica/node_purge_impl.h"

struct search {
	struct holds_query query;
	struct bytes purged; /* the list of a purge that waits for open files, or empty */
	struct hold_list *holds;
};

static bool is_purged(struct bytes list, struct inode_id inode)
{
	for (size_t k = 0; k < purge_list_count(list); k++)
		if (inode_equal(purge_list_at(list, k).inode, inode))
			return true;
	return false;
}

static void add(struct hold_list *holds, struct inode_id inode, enum hold_reason reason)
{
	for (uint32_t k = 0; k < holds->count; k++)
		if (inode_equal(holds->files[k].inode, inode))
			return;
	if (holds->count == HOLD_LIST_MAX) {
		holds->has_more = true;
		return;
	}
	holds->files[holds->count].inode = inode;
	holds->files[holds->count++].reason = reason;
}

static void add_if_holding(void *search, const struct open_file *file)
{
	const struct search *s = search;

	if (is_purged(s->purged, file->inode))
		add(s->holds, file->inode, HOLD_PURGED);
	else if (s->query.acknowledgement && file->misses_removal)
		add(s->holds, file->inode, HOLD_REMOVED);
	else if (s->query.acknowledgement && file->borrows)
		add(s->holds, file->inode, HOLD_REPLACED);
	else if (s->query.data_log && file->keeps_data_log)
		add(s->holds, file->inode, HOLD_WRITES);
}

void node_open_files_list(struct node *n, struct holds_query query, struct hold_list *ret)
{
	struct search s = {.query = query, .holds = ret};

	*ret = (struct hold_list){0};
	if (n->purge->phase == PURGE_IN_USE)
		s.purged = wr_view(&n->purge->list);
	if (query.acknowledgement || query.data_log || s.purged.len)
		open_files_each(n->content, add_if_holding, &s);
}

bool node_open_files_withhold(const struct node *n)
{
	return n->tidy_unaware;
}

bool node_open_files_are_awaited(struct node *n)
{
	struct purge_status purge;

	node_purge_status(n, &purge);
	return purge.is_requested || purge.phase != PURGE_IDLE || node_checkpoint_is_requested(n);
}
