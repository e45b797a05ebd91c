// SPDX-License-Identifier: MIT
/* past_files.c - see past_files.h */
#include "replica/plans/past_files.h"
#include "base/treewalk.h"

struct search {
	const struct plan_context *cx;
	uint64_t moment;
	past_files_check *check;
};

static enum err visit_next(void *arg, struct treewalk *walk, void *dir)
{
	const struct search *search = arg;
	struct past_entry entry;

	plan_context_yield(search->cx);
	struct view *v = plan_context_view(search->cx);
	const enum err e = past_step(v, dir, treewalk_position(walk), search->moment, &entry, NULL);

	if (e)
		return e;
	treewalk_advance(walk, past_name(&entry));
	if (entry.type == TYPE_DIR)
		(void)treewalk_enter(walk, &entry.dir);
	if (entry.type != TYPE_FILE)
		return ERR_OK;
	return search->check(search->cx->node, entry.inode, search->moment);
}

enum err past_files_walk(const struct plan_context *cx, const struct past_dir *dir, uint64_t moment,
			 past_files_check *check)
{
	struct search search = {cx, moment, check};
	struct treewalk walk;
	enum err e = treewalk_init(&walk, sizeof(*dir), PLAN_DEPTH_MAX);

	if (e)
		return e;
	(void)treewalk_enter(&walk, dir);
	e = treewalk_run(&walk, &(struct treewalk_visitor){.arg = &search, .next = visit_next});
	treewalk_free(&walk);
	return e;
}
