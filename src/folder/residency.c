// SPDX-License-Identifier: MIT
/* residency.c - how much of a file, or of all files below a directory, is on this device */
#include "folder/residency.h"
#include "folder/tour.h"

struct total {
	struct host *host;
	struct host_residency sum;
	bool state_only, stop;
};

static void add_entry(void *arg, const struct tour_item *entry)
{
	struct total *t = arg;
	struct host_residency file;

	/* An error means that the file has been removed meanwhile. */
	if (entry->a.type != TYPE_FILE || host_residency(t->host, entry->inode, 0, &file))
		return;
	t->sum.size += MIN(file.size, INT64_MAX - t->sum.size);
	t->sum.local += MIN(file.local, INT64_MAX - t->sum.local);
	t->stop = t->state_only && t->sum.local && t->sum.local < t->sum.size;
}

static void skip_entry(void *arg, const char *path)
{
	(void)arg, (void)path;
}

enum err residency_of(struct host *h, struct inode_id inode, bool state_only,
		      struct host_residency *ret)
{
	struct total t = {.host = h, .state_only = state_only};
	const struct tour_visitor visitor = {.arg = &t,
					     .entry = add_entry,
					     .skipped = skip_entry,
					     .below = inode,
					     .stop = &t.stop};
	struct node_stat st;
	uint64_t skipped = 0;

	host_lock(h);
	enum err e = node_stat(host_node(h), inode, 0, &st);

	host_unlock(h);
	if (e)
		return e;
	if (st.a.type != TYPE_DIR)
		return host_residency(h, inode, 0, ret);
	e = tour(h, &visitor, &skipped);
	*ret = t.sum;
	return e;
}

const char *residency_state(struct host_residency r)
{
	if (r.local >= r.size)
		return "local";
	return r.local ? "partial" : "remote";
}
