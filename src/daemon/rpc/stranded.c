// SPDX-License-Identifier: MIT
/* stranded.c - the files that may be lost when a member is removed: see stranded.h */
#include "daemon/rpc/stranded.h"
#include "folder/tour.h"
#include "os/clock.h"

struct count {
	struct host *host;
	const struct device_id *leaving;
	uint64_t files;
	uint64_t deadline;
	bool is_late;
};

static bool has_other_keeper(const struct count *c, struct inode_id file)
{
	struct node_holding holding;

	host_lock(c->host);
	node_holding(host_node(c->host), file, &holding);
	const bool is_one = node_holds(host_node(c->host), file, c->leaving) == HOLDS_COMPLETE;

	host_unlock(c->host);
	return holding.copies > (is_one ? 1 : 0);
}

static void on_entry(void *arg, const struct tour_item *item)
{
	struct count *c = arg;
	struct host_residency here;

	c->is_late = clock_usec() >= c->deadline;
	if (item->a.type != TYPE_FILE || has_other_keeper(c, item->file))
		return;
	const enum err e = host_residency(c->host, item->inode, 0, &here);

	if (e ? e != ERR_NOENT : here.local < here.size)
		c->files++;
}

static void on_skipped(void *arg, const char *path)
{
	(void)arg, (void)path; /* tour() counts it */
}

enum err stranded_count_until(struct host *h, const struct device_id *leaving, uint64_t deadline,
			      uint64_t *ret)
{
	struct count c = {.host = h, .leaving = leaving, .deadline = deadline};
	const struct tour_visitor visitor = {
		.arg = &c, .entry = on_entry, .skipped = on_skipped, .stop = &c.is_late};
	const enum err e = tour(h, &visitor, &c.files);

	*ret = c.files;
	return !e && c.is_late ? ERR_CANCELED : e;
}

enum err stranded_count(struct host *h, const struct device_id *leaving, uint64_t *ret)
{
	return stranded_count_until(h, leaving, UINT64_MAX, ret);
}
