// SPDX-License-Identifier: MIT
/*
 * restore_plan.c - restore a chosen file, or a directory with everything below it
 *
 * The plan recreates the missing parents, then the chosen entry, and then walks a directory as it
 * was at the moment, one entry at a time.  The stage says which of these the present actions do.
 *
 * I1  Entries that have come since the moment stay.  The plan removes nothing.
 * I2  The failure of one entry does not stop the others, unless they would fail in the same way.
 */
#include "replica/plans/restore_plan.h"
#include "replica/plans/past_path.h"
#include "replica/plans/put_plan.h"

#define SUSPEND ERR_CANCELED /* interrupts the walk, so that the actions can run */

struct level {
	struct past_dir past; /* the directory as it was */
	struct inode_id past_inode;
	struct inode_id dir; /* where its entries go */
	bool is_new; /* dir was created for it, and gets its modification time back */
	uint64_t changed; /* see past_next() */
};

struct visit {
	struct restore_plan *plan;
	struct node *node;
};

uint64_t restore_plan_moment(const struct version_choice *choice)
{
	return choice->at ? choice->at : PAST_NOW - 1;
}

static bool stop(struct restore_plan *p, enum err e)
{
	if (e)
		p->error = e;
	return false;
}

/* ---- the entries of a directory ---- */

static enum err plan_next_entry(void *arg, struct treewalk *walk, void *dir)
{
	const struct visit *visit = arg;
	struct restore_plan *p = visit->plan;
	struct view *v = node_view(visit->node);
	struct level *level = dir;
	const uint64_t moment = restore_plan_moment(p->request.choice);
	const enum err e = past_path_next(v, &level->past, treewalk_position(walk), moment,
					  &p->entry, &level->changed);

	if (e)
		return e;
	const struct bytes name = past_name(&p->entry);

	treewalk_advance(walk, name);
	put_plan_fill(
		&p->staged.actions, visit->node,
		&(struct put_request){.at = {level->dir, name},
				      .inode = p->entry.inode,
				      .moment = past_path_moment(v, &level->past, name, moment),
				      .is_in_history = p->request.is_in_history,
				      .is_exclusive = p->request.is_exclusive,
				      .may_refer = true,
				      .leaves_existing = p->request.choice->is_remainder});
	p->stage = RESTORE_ENTRY;
	return SUSPEND;
}

/* The time of a directory comes last, because each new entry has changed it. */
static enum err plan_mtime(void *arg, void *dir)
{
	const struct visit *visit = arg;
	struct restore_plan *p = visit->plan;
	struct plan_actions *list = &p->staged.actions;
	const struct level *level = dir;

	if (!level->is_new)
		return ERR_OK;
	const int64_t mtime_ns =
		past_dir_mtime(node_view(visit->node), level->past_inode,
			       restore_plan_moment(p->request.choice), level->changed);

	plan_actions_reset(list);
	list->inode = level->dir;
	plan_actions_add(list, (struct plan_action){.kind = PLAN_SET_MTIME, .mtime_ns = mtime_ns});
	p->stage = RESTORE_MTIME;
	return SUSPEND;
}

static bool continue_walk(struct restore_plan *p, struct node *n)
{
	struct visit visit = {p, n};
	const enum err e = treewalk_run(
		&p->walk, &(struct treewalk_visitor){&visit, plan_next_entry, plan_mtime});

	return e == SUSPEND ? true : stop(p, e);
}

/* Descend into the directory that the actions have restored. */
static void enter(struct restore_plan *p)
{
	const struct plan_actions *list = &p->staged.actions;

	assert(p->entry.type == TYPE_DIR && !inode_none(list->inode));
	(void)treewalk_enter(&p->walk, &(struct level){.past = p->entry.dir,
						       .past_inode = p->entry.inode,
						       .dir = list->inode,
						       .is_new = !list->is_unchanged});
}

/* ---- the path ---- */

static bool plan_top(struct restore_plan *p, struct node *n)
{
	const struct version_choice *choice = p->request.choice;
	struct plan_actions *list = &p->staged.actions;

	p->stage = RESTORE_TOP;
	p->entry = choice->entry;
	if (inode_equal(choice->entry.inode, INODE_ROOT)) {
		plan_actions_reset(list);
		list->inode = INODE_ROOT;
		list->is_unchanged = true;
		return true;
	}
	put_plan_fill(list, n,
		      &(struct put_request){.at = p->at,
					    .inode = choice->entry.inode,
					    .version = &choice->version,
					    .is_exclusive = p->request.is_exclusive,
					    .may_refer = true});
	return true;
}

static void descend_path(struct restore_plan *p, struct inode_id dir)
{
	p->parent = p->entry.dir;
	p->at = (struct place){dir, past_path_component(&p->rest)};
}

/* Follow the path to its first missing directory, or else to the chosen entry. */
static bool continue_path(struct restore_plan *p, struct node *n)
{
	const uint64_t moment = restore_plan_moment(p->request.choice);
	struct shown now;

	while (past_path_last(p->rest).len) {
		const enum err e =
			past_path_enter(node_view(n), &p->parent, p->at.name, moment, &p->entry);

		if (e)
			return stop(p, e);
		if (view_lookup(node_view(n), p->at.parent, p->at.name, &now)) {
			put_plan_fill(&p->staged.actions, n,
				      &(struct put_request){.at = p->at, .inode = p->entry.inode});
			p->stage = RESTORE_PARENT;
			return true;
		}
		if (now.type != TYPE_DIR)
			return stop(p, ERR_NOTDIR);
		descend_path(p, now.id);
	}
	return plan_top(p, n);
}

/* ---- results ---- */

static void count_result(struct restore_plan *p, struct bytes name)
{
	const struct plan_actions *list = &p->staged.actions;

	if (!list->error) {
		p->restored += !list->is_unchanged;
		p->unchanged += list->is_unchanged;
		return;
	}
	if (p->failed++)
		return;
	p->error = list->error;
	p->first_contents = list->contents;
	name.len = MIN(name.len, sizeof(p->first_failed) - 1);
	memcpy(p->first_failed, name.at, name.len);
	p->first_failed[name.len] = 0;
}

static bool after_top(struct restore_plan *p, struct node *n)
{
	count_result(p, p->at.name);
	if (p->error || p->entry.type != TYPE_DIR)
		return false;
	const enum err e = treewalk_init(&p->walk, sizeof(struct level), PLAN_DEPTH_MAX);

	if (e)
		return stop(p, e);
	enter(p);
	return continue_walk(p, n);
}

static bool after_entry(struct restore_plan *p, struct node *n)
{
	const enum err e = p->staged.actions.error;

	count_result(p, past_name(&p->entry));
	if (e == ERR_ROFS || e == ERR_NOSPC || e == ERR_IO || e == ERR_NOMEM) /* I2 */
		return stop(p, e);
	if (!e && p->entry.type == TYPE_DIR)
		enter(p);
	return continue_walk(p, n);
}

static bool advance(struct staged_plan *staged, const struct plan_context *cx)
{
	struct restore_plan *p = (struct restore_plan *)staged;
	const enum err e = staged->actions.error;

	switch (p->stage) {
	case RESTORE_BEGUN:
		break;
	case RESTORE_PARENT:
		if (e)
			return stop(p, e);
		descend_path(p, staged->actions.inode);
		break;
	case RESTORE_TOP:
		return after_top(p, cx->node);
	case RESTORE_ENTRY:
		return after_entry(p, cx->node);
	case RESTORE_MTIME:
		return e ? stop(p, e) : continue_walk(p, cx->node);
	}
	return continue_path(p, cx->node);
}

static enum restore_refusal begin_in_target(struct restore_plan *p, struct view *v)
{
	struct shown entry;

	p->error = past_path_lookup(v, p->request.target, &entry);
	if (!p->error && entry.type != TYPE_DIR)
		p->error = ERR_NOTDIR;
	if (p->error)
		return RESTORE_NO_TARGET;
	p->at = (struct place){entry.id, past_path_last(p->request.path)};
	p->rest = "";
	if (!view_lookup(v, p->at.parent, p->at.name, &entry))
		return RESTORE_TARGET_TAKEN;
	/* The name must still be free when the entry is put there.  The root has no name. */
	p->request.is_exclusive |= p->at.name.len > 0;
	return RESTORE_ALLOWED;
}

enum restore_refusal restore_plan_begin(struct restore_plan *p, struct view *v,
					const struct restore_request *request)
{
	assert(request->choice->entry.type);

	*p = (struct restore_plan){.staged = {.advance = advance, .may_yield = true},
				   .request = *request};
	p->request.is_exclusive |= request->choice->is_remainder;
	if (request->target)
		return begin_in_target(p, v);
	past_root(&p->parent);
	p->rest = request->path;
	p->at = (struct place){INODE_ROOT, past_path_component(&p->rest)};
	return RESTORE_ALLOWED;
}

void restore_plan_fini(struct restore_plan *p)
{
	plan_actions_reset(&p->staged.actions);
	treewalk_free(&p->walk);
}
