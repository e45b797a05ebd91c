// SPDX-License-Identifier: MIT
/* refill_plan.c - see refill_plan.h */
#include "replica/plans/refill_plan.h"
#include "replica/parts/query/node_emptied.h"
#include "replica/plans/put_plan.h"

#define SUSPEND ERR_CANCELED /* interrupts the walk, so that the actions can run */

struct level {
	struct inode_id dir;
	struct past_dir past; /* it, and the removed directories that had its path */
};

struct visit {
	struct refill_plan *plan;
	const struct plan_context *cx;
	struct plan_actions *list;
};

static void note_error(struct refill_plan *p, enum err e)
{
	if (!p->error)
		p->error = e;
}

/* Descend into an entry, if it is a directory now. */
static void enter(struct refill_plan *p, struct view *v, const struct past_dir *parent,
		  struct bytes name)
{
	struct past_entry entry;
	const enum err e = past_enter(v, parent, name, &entry);

	if (e == ERR_NOENT || e == ERR_NOTDIR || (!e && entry.ended))
		return;
	if (e)
		note_error(p, e);
	else if (!treewalk_enter(&p->walk, &(struct level){entry.inode, entry.dir}))
		note_error(p, fail(ERR_NAMETOOLONG));
}

static enum err visit_next(void *arg, struct treewalk *walk, void *dir)
{
	const struct visit *visit = arg;
	struct refill_plan *p = visit->plan;
	const struct level *level = dir;
	struct past_entry next, lost;

	plan_context_yield(visit->cx);
	struct view *v = plan_context_view(visit->cx);
	const enum err e =
		past_step(v, &level->past, treewalk_position(walk), PAST_NOW, &next, NULL);

	if (e)
		return e;
	treewalk_advance(walk, past_name(&next));
	if (!node_emptied_lost(visit->cx->node, &p->sides, &level->past, past_name(&next), &lost)) {
		enter(p, v, &level->past, past_name(&next));
		return ERR_OK;
	}
	put_plan_fill(visit->list, visit->cx->node,
		      &(struct put_request){.at = {level->dir, past_name(&lost)},
					    .inode = lost.inode,
					    .moment = PAST_LATEST,
					    .is_exclusive = true});
	p->parent = level->past;
	p->name = plan_name_of(past_name(&next));
	return SUSPEND;
}

void refill_plan_begin(struct refill_plan *p, struct view *v, const struct shown *dir,
		       const struct emptied *sides)
{
	assert(dir->type == TYPE_DIR);

	*p = (struct refill_plan){.sides = *sides};
	p->error = treewalk_init(&p->walk, sizeof(struct level), PLAN_DEPTH_MAX);
	if (!p->error)
		enter(p, v, &(struct past_dir){1, {dir->at}},
		      (struct bytes){dir->name, dir->name_len});
}

bool refill_plan_advance(struct refill_plan *p, const struct plan_context *cx,
			 struct plan_actions *list)
{
	struct visit visit = {p, cx, list};

	if (p->has_actions && list->error) {
		note_error(p, list->error);
	} else if (p->has_actions) {
		p->restored++;
		enter(p, plan_context_view(cx), &p->parent, plan_name_bytes(&p->name));
	}
	const enum err e = treewalk_run(
		&p->walk, &(struct treewalk_visitor){.arg = &visit, .next = visit_next});

	p->has_actions = e == SUSPEND;
	if (e && e != SUSPEND)
		p->error = e;
	return p->has_actions;
}

void refill_plan_fini(struct refill_plan *p)
{
	treewalk_free(&p->walk);
}
