// SPDX-License-Identifier: MIT
/*
 * deletion_start.c - find the moment at which the deletion of a directory began
 *
 * "rm -r" writes one record for each entry, and no record says that they belong together.  The
 * search therefore lists all removals below the directory, and goes back through them from the last
 * one until it meets a pause.
 */
#include "replica/plans/deletion_start.h"
#include "base/room.h"
#include "base/treewalk.h"
#include "replica/plans/past_path.h"
#include "replica/special/repo.h"
#include "replica/tree/yield.h"
#include <stdlib.h>

#define INTERRUPTION_MAX_MS (15 * 60000) /* within one deletion */
#define SERIES_PAUSE_MS (10 * PAST_PATH_PAUSE_MS) /* within one series of earlier removals */
#define REMOVALS_MAX (1u << 20)

struct removed {
	uint64_t t;
	int64_t ms, created_ms;
	bool is_by_other_device;
	bool is_listed; /* by "versions" */
	bool is_in_git; /* below a directory ".git" */
};

struct level {
	struct past_dir dir;
	bool is_in_git;
};

struct search {
	const struct plan_context *cx;
	const struct past_entry *top;
	char device[MEMBER_NAME_MAX + 1]; /* the device that removed top */
	int64_t worked_ms; /* the last creation or write below top */
	struct removed *at;
	uint32_t count, room;
};

static void note_work(struct search *s, const struct past_entry *entry)
{
	struct view_attr attr;

	/* A conflict copy gets its name when it is removed, and a clock may have been ahead. */
	if (!inode_derived(entry->inode) && entry->from_ms <= entry->until_ms)
		s->worked_ms = MAX(s->worked_ms, entry->from_ms);
	if (entry->type != TYPE_FILE || past_stat(plan_context_view(s->cx), entry->inode, &attr))
		return;
	if (attr.mtime_ns / 1000000 <= entry->until_ms)
		s->worked_ms = MAX(s->worked_ms, attr.mtime_ns / 1000000);
}

static enum err add_removal(struct search *s, const struct level *in,
			    const struct past_entry *entry)
{
	struct removed *at = room_for_one(s->at, s->count, &s->room, sizeof(*at));
	char device[MEMBER_NAME_MAX + 1];
	struct past_entry listed = *entry;

	if (!at)
		return fail(ERR_NOMEM);
	s->at = at;
	(void)node_author(s->cx->node, entry->until.inc, device);
	at[s->count++] = (struct removed){
		.t = entry->until.t,
		.ms = entry->until_ms,
		.created_ms = entry->from_ms,
		.is_by_other_device = strcmp(device, s->device) != 0,
		.is_listed = past_skip_temporary(plan_context_view(s->cx), &in->dir, &listed),
		.is_in_git = in->is_in_git};
	return ERR_OK;
}

static void enter(struct treewalk *walk, const struct past_entry *dir, bool is_in_git)
{
	const bool is_git = repo_system_of(past_name(dir)) == REPO_GIT;

	(void)treewalk_enter(walk, &(struct level){dir->dir, is_in_git || is_git});
}

static enum err visit(void *arg, struct treewalk *walk, void *level)
{
	struct search *s = arg;
	const struct level *in = level;
	const struct past_dir *dir = &in->dir;
	struct past_entry entry;

	if (s->count == REMOVALS_MAX)
		return ERR_CANCELED;
	plan_context_yield(s->cx);
	const enum err e =
		past_ended(plan_context_view(s->cx), dir, treewalk_position(walk), &entry);

	if (e)
		return e;
	treewalk_advance(walk, past_name(&entry));
	if (entry.moved || entry.until.t > s->top->until.t)
		return ERR_OK;
	if (bytes_prefix(past_name(&entry), bytes_text(NAME_UNNAMED_PREFIX)))
		return ERR_OK;
	if (node_is_ingesting(s->cx->node, entry.inode))
		return ERR_AGAIN;
	past_path_include_merged(plan_context_view(s->cx), dir, &entry);
	note_work(s, &entry);
	if (entry.type == TYPE_DIR)
		enter(walk, &entry, in->is_in_git);
	return add_removal(s, in, &entry);
}

static int latest_first(const void *a, const void *b, void *view)
{
	const struct removed *x = a, *y = b;

	yield_point(view, 1);
	return u64_compare(y->t, x->t);
}

static enum err list_removals(struct search *s)
{
	struct treewalk walk;

	if (s->top->moved) /* A move, as into the trash, takes everything at once. */
		return ERR_OK;
	enum err e = treewalk_init(&walk, sizeof(struct level), PLAN_DEPTH_MAX);

	if (e)
		return e;
	enter(&walk, s->top, false);
	e = treewalk_run(&walk, &(struct treewalk_visitor){.arg = s, .next = visit});
	treewalk_free(&walk);
	if (s->count)
		qsort_r(s->at, s->count, sizeof(*s->at), latest_first, plan_context_view(s->cx));
	return e == ERR_CANCELED ? ERR_OK : e;
}

static bool is_during_work(const struct search *s, const struct removed *r)
{
	return r->ms <= s->worked_ms + PAST_PATH_PAUSE_MS;
}

/* Go back through the removals of the same device.  Even a short pause ends the search if the
 * removal before it was part of work in the directory. */
static struct removed first_removal(const struct search *s)
{
	struct removed first = {.t = s->top->until.t, .ms = s->top->until_ms};

	for (const struct removed *r = s->at; r && r < s->at + s->count; r++) {
		const int64_t pause_ms =
			is_during_work(s, r) ? PAST_PATH_PAUSE_MS : INTERRUPTION_MAX_MS;

		if (first.ms - r->ms > pause_ms)
			break;
		if (r->is_by_other_device)
			continue;
		/* A temporary file does not start a deletion. */
		if (r->ms < s->worked_ms && r->ms - r->created_ms < PAST_PATH_PAUSE_MS)
			continue;
		first = *r;
	}
	assert(first.t <= s->top->until.t);
	return first;
}

enum err deletion_start_find(const struct plan_context *cx, const struct past_entry *top,
			     struct deletion_start *ret)
{
	struct search s = {.cx = cx, .top = top};

	assert(top->type == TYPE_DIR && top->ended);
	(void)node_author(cx->node, top->until.inc, s.device);
	const enum err e = list_removals(&s);
	const struct removed first = first_removal(&s);

	*ret = (struct deletion_start){.moment = past_just_before(first.t), .time_ms = first.ms};
	for (uint32_t k = 0; k < s.count; k++) {
		if (s.at[k].t >= first.t || !s.at[k].is_listed)
			continue;
		if (s.at[k].is_in_git && is_during_work(&s, &s.at[k])) /* git has cleaned up. */
			continue;
		if (!ret->left_out || ret->left_out_ms - s.at[k].ms <= SERIES_PAUSE_MS)
			ret->left_out_ms = s.at[k].ms - 1;
		ret->left_out++;
	}
	free(s.at);
	return e;
}
