// SPDX-License-Identifier: MIT
/*
 * shortage.c - find a file with too few copies: see shortage.h
 *
 * A wait searches again after each change.  The file that it found last is the most likely to lack
 * a copy still, so a search begins there.  The files before it may have changed meanwhile, so only
 * a walk from the beginning can show that no file lacks a copy.
 */
#include "daemon/rpc/contents/shortage.h"
#include "folder/tour.h"

#define FILES_BETWEEN_CHECKS 64 /* of whether the keepers have caught up during a walk */

struct search {
	const struct shortage_query *query;
	struct shortage *result;
	uint64_t files;
	bool is_over;
};

bool shortage_is_ruled_out(const struct shortage_query *query, struct node_keeping *ret)
{
	/* Read both under one lock: a keeper that fails its check drops out of both counts. */
	host_lock(query->host);
	struct node *n = host_node(query->host);

	node_keeping(n, ret);
	const uint32_t failing = grade_count_failing(n, query->demand, query->silent);

	host_unlock(query->host);
	return ret->complete >= query->copies + failing;
}

static void examine(const struct shortage_query *query, struct inode_id file,
		    struct shortage *result)
{
	host_lock(query->host);
	struct node *n = host_node(query->host);

	result->is_found =
		grade_count_meeting(n, file, query->demand, query->silent) < query->copies;
	if (result->is_found)
		result->assigned = grade_count(n, file, COPY_ASSIGNED, NULL);
	host_unlock(query->host);
}

static void on_entry(void *search, const struct tour_item *item)
{
	struct search *s = search;
	struct node_keeping keeping;

	if (item->a.type != TYPE_FILE)
		return;
	examine(s->query, item->file, s->result);
	if (s->result->is_found) {
		memcpy(s->result->path, item->path, sizeof(item->path));
		s->is_over = true;
	} else if (++s->files % FILES_BETWEEN_CHECKS == 0) {
		s->is_over = shortage_is_ruled_out(s->query, &keeping);
	}
}

static void on_skipped(void *search, const char *path)
{
	(void)search, (void)path;
}

static enum err walk(struct search *s, struct inode_id dir, const char *from)
{
	const struct tour_visitor visitor = {.arg = s,
					     .entry = on_entry,
					     .skipped = on_skipped,
					     .below = dir,
					     .from = from,
					     .stop = &s->is_over};
	uint64_t skipped = 0;

	return tour(s->query->host, &visitor, &skipped);
}

enum err shortage_find(const struct shortage_query *query, const struct shown *top,
		       struct shortage *result)
{
	struct search s = {.query = query, .result = result};
	char from[sizeof(result->path)];

	memcpy(from, result->path, sizeof(from));
	result->path[0] = 0;
	result->is_found = false;
	if (top->type == TYPE_FILE)
		examine(query, top->file, result);
	if (top->type != TYPE_DIR)
		return ERR_OK;
	const enum err e = from[0] ? walk(&s, top->id, from) : ERR_OK;

	return e || s.is_over ? e : walk(&s, top->id, NULL);
}
