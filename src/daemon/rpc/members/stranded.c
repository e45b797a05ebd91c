// SPDX-License-Identifier: MIT
/* stranded.c - the files that may be lost when a member is removed: see stranded.h */
#include "daemon/rpc/members/stranded.h"
#include "daemon/rpc/contents/survey.h"
#include "daemon/rpc/tell.h"
#include "folder/tour.h"
#include "os/clock.h"
#include "replica/parts/keeping/node_contact.h"
#include "replica/parts/keeping/node_copies.h"

struct count {
	struct host *host;
	const struct device_id *leaving;
	uint64_t files;
	json_t *paths; /* or NULL */
	size_t without_author; /* entries at the start of paths */
	uint64_t deadline;
	bool is_late, fetches;
	bool is_report; /* no decision depends on it, so void promises count too */
};

static bool has_other_keeper(const struct count *c, struct inode_id file)
{
	struct node_holding holding;

	host_lock(c->host);
	node_holding(host_node(c->host), file, &holding);
	const bool is_one = node_holds(host_node(c->host), file, c->leaving) == HOLDS_COMPLETE;
	const bool is_probable =
		c->is_report && node_copies_probable_keeper(host_node(c->host), file, c->leaving);
	const uint32_t doubts =
		c->is_report ? 0 : node_contact_doubts(host_node(c->host), c->leaving, &file);
	/* Any member may have cached the file, but only a keeper's copy prevents its removal. */
	const bool distrusts = doubts && (c->fetches || is_one ||
					  node_was_keeping_helper(host_node(c->host), c->leaving));

	host_unlock(c->host);
	return is_probable || holding.copies > is_one + (distrusts ? doubts : 0);
}

static void add_path(struct count *c, const struct tour_item *item)
{
	if (!c->paths || c->without_author == SURVEY_LOST_MAX)
		return;
	host_lock(c->host);
	const enum node_copies copies =
		node_copies_of(host_node(c->host), item->inode, item->file, true);

	host_unlock(c->host);
	const size_t at =
		copies == NODE_COPIES_AUTHOR_LEFT ? c->without_author++ : json_array_size(c->paths);
	json_t *entry = json_object();

	tell_put(entry, "path", item->path);
	(void)json_array_insert_new(c->paths, at, entry);
	(void)json_array_remove(c->paths, SURVEY_LOST_MAX);
}

static void on_entry(void *arg, const struct tour_item *item)
{
	struct count *c = arg;
	struct host_residency here;

	c->is_late = clock_usec() >= c->deadline;
	if (item->a.type != TYPE_FILE || has_other_keeper(c, item->file))
		return;
	const enum err e = host_residency(c->host, item->inode, 0, &here);

	if (e ? e != ERR_NOENT : here.local < here.size) {
		c->files++;
		add_path(c, item);
		if (c->fetches) /* the count before the removal finds any failure */
			(void)!host_step(c->host, &(struct event){.kind = EV_FETCH,
								  .hold.inode = item->file});
	}
}

static void on_skipped(void *arg, const char *path)
{
	(void)arg, (void)path; /* tour() counts it */
}

static enum err count_files(struct count *c, uint64_t *ret)
{
	const struct tour_visitor visitor = {
		.arg = c, .entry = on_entry, .skipped = on_skipped, .stop = &c->is_late};
	enum err e = c->is_report ? ERR_OK : survey_check_keepers(c->host);

	if (!e)
		e = tour(c->host, &visitor, &c->files);
	*ret = c->files;
	return !e && c->is_late ? ERR_CANCELED : e;
}

enum err stranded_count_until(struct host *h, const struct device_id *leaving, uint64_t deadline,
			      uint64_t *ret)
{
	struct count c = {.host = h, .leaving = leaving, .deadline = deadline, .is_report = true};

	return count_files(&c, ret);
}

enum err stranded_count(struct host *h, const struct device_id *leaving, json_t *paths,
			uint64_t *ret)
{
	struct count c = {.host = h,
			  .leaving = leaving,
			  .paths = paths,
			  .deadline = UINT64_MAX,
			  .is_report = paths != NULL};

	return count_files(&c, ret);
}

enum err stranded_fetch(struct host *h, const struct device_id *leaving, uint64_t *ret)
{
	struct count c = {.host = h, .leaving = leaving, .deadline = UINT64_MAX, .fetches = true};

	return count_files(&c, ret);
}
