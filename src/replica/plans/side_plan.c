// SPDX-License-Identifier: MIT
/*
 * side_plan.c - keep one device's side of a whole directory, as "resolve --whole" does
 *
 * parts/query/node_sides.c compares the directory with that side.  The plan then has these stages:
 *
 *   1. Fetch the wanted versions.  Compare and fetch twice, because the directory may change during
 *      the downloads.
 *   2. List all sides in a file, and remove it.  The history then has it on every device, for as
 *      long as the versions that it names, so that the choice can be finished or changed.
 *   3. Remove the other side's entries, deepest first.  Then restore the wanted ones.
 *   4. Compare again, because another device may be choosing too.
 *   5. Accept the conflicts that are left.
 *
 * I1  Nothing is changed before all wanted versions are stored here, and the listing is saved.
 * I2  A save from after the comparison is never undone.  It ends the plan.
 */
#include "replica/plans/side_plan.h"
#include "base/room.h"
#include "replica/claims.h"
#include "replica/plans/put_plan.h"
#include "replica/tree/query/doubled.h"
#include "replica/tree/yield.h"
#include <stdlib.h>

#define LISTING_BYTES_MAX (1u << 30)

struct side_step {
	enum side_step_kind { STEP_REMOVE, STEP_PUT, STEP_CONFIRM } kind;
	struct bytes path; /* a key of the items */
	struct sides_item item;
	bool counts; /* as a changed entry */
};

static bool end(struct side_plan *p, enum side_outcome outcome)
{
	p->outcome = outcome;
	return false;
}

static bool end_with_error(struct side_plan *p, enum err e)
{
	p->error = e;
	return end(p, SIDE_FAILED);
}

/* End after a failure of compare(). */
static bool end_uncompared(struct side_plan *p, enum err e)
{
	return e == ERR_STALE ? end(p, SIDE_NO_SIDES) : end_with_error(p, e);
}

bool side_plan_next_item(const struct side_plan *p, struct bytes *path, struct sides_item *ret)
{
	struct bytes value;

	if (!map_next(p->items, *path, true, path, &value))
		return false;
	assert(value.len == sizeof(*ret));
	memcpy(ret, value.at, sizeof(*ret));
	return true;
}

/* Find the location of a path such as "/a/b" below the directory.  *ret borrows from path. */
static enum err locate(const struct side_plan *p, struct view *v, struct bytes path,
		       struct place *ret)
{
	assert(path.len > 1 && path.at[0] == '/');

	*ret = (struct place){p->request.dir, {path.at + 1, path.len - 1}};
	for (const uint8_t *slash; (slash = memchr(ret->name.at, '/', ret->name.len));) {
		const size_t len = (size_t)(slash - ret->name.at);
		struct shown dir;
		const enum err e =
			view_lookup(v, ret->parent, (struct bytes){ret->name.at, len}, &dir);

		if (e)
			return e;
		*ret = (struct place){dir.id, {slash + 1, ret->name.len - len - 1}};
	}
	return ERR_OK;
}

/* ---- comparing ---- */

enum listing_use {
	LISTING_UNUSED, /* find the side in the history */
	LISTING_WRITTEN, /* do that, and list all sides */
	LISTING_READ, /* take the side from the listing */
};

static enum err check_claims(const struct side_plan *p, struct node *n)
{
	struct sides_item item;
	struct place at;

	for (struct bytes path = bytes_text(""); side_plan_next_item(p, &path, &item);) {
		yield_point(node_view(n), 1);
		if (item.is_same && !item.is_contested)
			continue;
		if (!locate(p, node_view(n), path, &at) && claims_protect(n, at))
			return fail(ERR_REFUSED);
	}
	return ERR_OK;
}

/* Replace the items. */
static enum err compare(struct side_plan *p, struct node *n, enum listing_use use)
{
	const struct side_request *request = &p->request;

	map_free(p->items);
	p->items = map_new();
	if (!p->items)
		return fail(ERR_NOMEM);
	if (!node_may_write(n))
		return fail(ERR_ROFS);
	enum err e = node_sides_plan(n, request->dir, request->keep,
				     use == LISTING_READ ? wr_view(&p->listing) : bytes_text(""),
				     p->items);

	if (!e && use == LISTING_WRITTEN)
		e = node_sides_list(n, request->dir, &p->listing);
	if (!e && use != LISTING_UNUSED)
		e = node_sides_compare(n, wr_view(&p->listing), request->keep, p->items);
	if (e)
		return e;
	e = check_claims(p, n);
	if (use != LISTING_READ)
		(void)map_del(p->items, bytes_text("/" SIDES_FILE));
	return e;
}

/* ---- 5. accepting ---- */

static bool is_in_scope(const struct side_plan *p, struct view *v, const struct listed_conflict *c)
{
	struct shown rival;

	if (doubled_is_conflict(v, &c->entry, &rival)) /* Both sides had both files. */
		return false;
	if (inode_equal(c->entry.id, p->request.dir))
		return c->kind == CONFLICT_SURVIVORS || c->kind == CONFLICT_EMPTIED;
	return conflict_set_is_below(v, &c->entry, p->request.dir);
}

static bool continue_accepting(struct side_plan *p, const struct plan_context *cx)
{
	p->stage = SIDE_ACCEPT;
	while (p->next < p->left.count) {
		const struct listed_conflict *c = &p->left.at[p->next++];

		plan_context_yield(cx);
		if (!is_in_scope(p, plan_context_view(cx), c))
			continue;
		conflict_group_gather(&p->group, cx->node, c, 1);
		if (!p->group.count)
			continue;
		conflict_group_plan_accept(&p->group, &p->staged.actions);
		return true;
	}
	return end(p, SIDE_KEPT);
}

/* ---- 4. verifying ---- */

static bool verify(struct side_plan *p, const struct plan_context *cx)
{
	struct sides_item item;
	enum err e = compare(p, cx->node, LISTING_READ);

	if (e)
		return end_uncompared(p, e);
	for (struct bytes path = bytes_text(""); side_plan_next_item(p, &path, &item);) {
		const bool is_wanted = item.wanted.type == TYPE_FILE
					       ? item.is_same
					       : item.present.type == item.wanted.type;

		if (!is_wanted)
			return end_with_error(p, fail(ERR_AGAIN));
	}
	/* Keeping a side may have uncovered more conflicts. */
	e = conflict_set_load(&p->left, cx);
	p->next = 0;
	return e ? end_with_error(p, e) : continue_accepting(p, cx);
}

/* ---- 3. applying ---- */

/* Another inode is not overwritten, because it may have further hard links. */
static bool needs_removal(const struct sides_item *item)
{
	if (item->is_same || !item->present.type)
		return false;
	return !item->wanted.type || !inode_equal(item->present.inode, item->wanted.inode);
}

/*
 * Return true if an entry is to be written as a new file, even if it has the wanted contents.
 * Another device may be choosing the other side.  The later choice then wins all contested names,
 * while a mere new version would count as a save without a change, and lose.
 */
static bool needs_renewal(struct view *v, const struct sides_item *item)
{
	struct view_attr attr;

	if (!item->is_contested || needs_removal(item))
		return false;
	return !view_stat(v, item->present.inode, &attr) && attr.nlink == 1;
}

static void add_step(struct side_plan *p, enum side_step_kind kind, struct bytes path,
		     const struct sides_item *item, bool counts)
{
	struct side_step *at = room_for_one(p->steps, p->step_count, &p->step_room, sizeof(*at));

	if (!at) {
		p->error = fail(ERR_NOMEM);
		return;
	}
	p->steps = at;
	at[p->step_count++] = (struct side_step){kind, path, *item, counts};
}

static void list_steps(struct side_plan *p, struct view *v)
{
	struct sides_item item;

	for (struct bytes path = bytes_text(""); side_plan_next_item(p, &path, &item);)
		if (needs_removal(&item))
			add_step(p, STEP_REMOVE, path, &item, true);
	for (uint32_t k = 0; k < p->step_count / 2; k++) { /* A directory goes after its entries. */
		const struct side_step first = p->steps[k];

		p->steps[k] = p->steps[p->step_count - 1 - k];
		p->steps[p->step_count - 1 - k] = first;
	}
	for (struct bytes path = bytes_text(""); side_plan_next_item(p, &path, &item);) {
		const bool is_renewed = needs_renewal(v, &item);

		if (is_renewed)
			add_step(p, STEP_REMOVE, path, &item, false);
		if (item.wanted.type && (is_renewed || !item.is_same))
			add_step(p, STEP_PUT, path, &item, !item.is_same && !needs_removal(&item));
		else if (item.is_exclusive)
			add_step(p, STEP_CONFIRM, path, &item, false);
	}
}

/* Return true if an entry was saved since the comparison. */
static bool was_saved_since(struct view *v, const struct shown *entry,
			    const struct sides_item *item)
{
	struct view_attr attr;

	if (view_stat(v, entry->id, &attr))
		return false;
	if (attr.nlink != 1) /* The plan itself may have changed the file through another link. */
		return false;
	return dot_compare(attr.version, item->present.version) != 0;
}

static enum err plan_put(struct side_plan *p, struct node *n, const struct sides_entry *wanted,
			 struct place at)
{
	struct past_version version = {0};

	if (wanted->type == TYPE_FILE) {
		const enum err e =
			past_content(node_view(n), wanted->inode, wanted->version, &version);

		if (e)
			return e;
	}
	put_plan_fill(&p->staged.actions, n,
		      &(struct put_request){at, wanted->inode, .version = &version});
	past_version_fini(&version);
	return ERR_OK;
}

static void plan_confirmation(struct side_plan *p, struct node *n, const struct shown *entry)
{
	struct plan_entry seen = plan_actions_observe(n, entry);

	seen.match = PLAN_MATCH_INODE;
	p->staged.actions.dir = entry->at;
	plan_actions_expect(&p->staged.actions, seen);
	plan_actions_add(&p->staged.actions, (struct plan_action){.kind = PLAN_CONFIRM});
}

static enum err plan_step(struct side_plan *p, struct node *n, const struct side_step *step)
{
	struct shown now;
	struct place at;
	const enum err e = locate(p, node_view(n), step->path, &at);
	const bool exists = !e && !view_lookup(node_view(n), at.parent, at.name, &now);

	plan_actions_reset(&p->staged.actions);
	if (step->kind == STEP_CONFIRM) {
		if (exists && !now.suffixed)
			plan_confirmation(p, n, &now);
		return ERR_OK;
	}
	if (e)
		return e;
	if (step->kind == STEP_REMOVE && node_is_written(n, step->item.present.inode))
		return fail(ERR_BUSY);
	if (exists && was_saved_since(node_view(n), &now, &step->item)) /* I2 */
		return fail(ERR_AGAIN);
	if (step->kind == STEP_PUT)
		return plan_put(p, n, &step->item.wanted, at);
	if (!exists)
		return fail(ERR_NOENT);
	plan_actions_remove(&p->staged.actions, n, &now);
	return ERR_OK;
}

static bool continue_applying(struct side_plan *p, const struct plan_context *cx)
{
	assert(p->has_begun);

	if (p->next)
		p->changed += p->steps[p->next - 1].counts;
	if (p->next == p->step_count)
		return verify(p, cx);
	const enum err e = plan_step(p, cx->node, &p->steps[p->next++]);

	p->stage = SIDE_APPLY;
	return e ? end_with_error(p, e) : true;
}

static bool start_applying(struct side_plan *p, const struct plan_context *cx)
{
	const uint64_t other = node_sides_other(cx->node, wr_view(&p->listing), p->request.keep);

	assert(p->is_second_pass); /* I1 */
	if (other)
		(void)node_author(cx->node, other, p->other);
	p->has_begun = true;
	list_steps(p, plan_context_view(cx));
	return p->error ? end(p, SIDE_FAILED) : continue_applying(p, cx);
}

/* ---- 2. the listing ---- */

static bool plan_listing_removal(struct side_plan *p, struct node *n, enum side_stage stage)
{
	struct shown file;

	plan_actions_reset(&p->staged.actions);
	if (!view_lookup(node_view(n), p->request.dir, bytes_text(SIDES_FILE), &file) &&
	    file.type != TYPE_DIR)
		plan_actions_remove(&p->staged.actions, n, &file);
	p->stage = stage;
	return true;
}

static bool plan_listing_save(struct side_plan *p)
{
	struct plan_actions *list = &p->staged.actions;

	plan_actions_reset(list);
	list->dir = p->request.dir;
	plan_actions_expect(list,
			    (struct plan_entry){.name = plan_name_of(bytes_text(SIDES_FILE))});
	plan_actions_add(list, (struct plan_action){.kind = PLAN_SAVE,
						    .save = {0644, wr_view(&p->listing)}});
	p->stage = SIDE_SAVE_LISTING;
	return true;
}

/* ---- 1. fetching ---- */

/* Compare, and check that the plan may go on.  Returns false if it has ended. */
static bool begin_pass(struct side_plan *p, struct node *n)
{
	const enum listing_use use = p->request.is_repeated ? LISTING_READ
				     : p->is_second_pass    ? LISTING_WRITTEN
							    : LISTING_UNUSED;
	const enum err e = compare(p, n, use);
	struct sides_item item;
	uint64_t changed = 0;

	if (e)
		return end_uncompared(p, e);
	p->later = 0;
	for (struct bytes path = bytes_text(""); side_plan_next_item(p, &path, &item);) {
		yield_point(node_view(n), 1);
		changed += !item.is_same;
		p->later += !item.is_same && item.is_later;
	}
	if (p->request.is_dry_run || (p->later && !p->request.may_undo_later)) {
		p->changed = changed;
		return end(p, SIDE_ONLY_PLANNED);
	}
	p->position = bytes_text("");
	return true;
}

/* Returns false if the pass has fetched all versions. */
static bool plan_next_fetch(struct side_plan *p)
{
	struct sides_item item;

	while (side_plan_next_item(p, &p->position, &item)) {
		if (!item.is_needed && !(item.is_contested && item.wanted.type == TYPE_FILE))
			continue;
		plan_actions_reset(&p->staged.actions);
		plan_actions_fetch(&p->staged.actions, item.wanted.inode, item.wanted.version);
		p->stage = SIDE_FETCH;
		return true;
	}
	return false;
}

static bool continue_fetching(struct side_plan *p, const struct plan_context *cx)
{
	if (plan_next_fetch(p))
		return true;
	if (!p->is_second_pass) {
		p->is_second_pass = true;
		plan_context_yield(cx);
		if (!begin_pass(p, cx->node))
			return false;
		if (plan_next_fetch(p))
			return true;
	}
	if (p->request.is_repeated) /* The history has the listing already. */
		return start_applying(p, cx);
	return plan_listing_removal(p, cx->node,
				    SIDE_CLEAR_LISTING); /* A crash may have left one. */
}

static bool start_fetching(struct side_plan *p, const struct plan_context *cx)
{
	return begin_pass(p, cx->node) && continue_fetching(p, cx);
}

/* Look for the listing of the previous choice, and read it if that choice is repeated. */
static bool start(struct side_plan *p, const struct plan_context *cx)
{
	struct view *v = plan_context_view(cx);
	struct past_version version = {0};
	struct past_entry file;

	p->has_previous = !past_lookup(v, &(struct past_dir){1, {p->request.dir}},
				       bytes_text(SIDES_FILE), PAST_NOW, &file) &&
			  !past_version(v, file.inode, PAST_NOW, &version);
	const struct dot dot = version.dot;

	past_version_fini(&version);
	if (!p->request.is_repeated)
		return start_fetching(p, cx);
	if (!p->has_previous)
		return end(p, SIDE_NO_SIDES);
	plan_actions_fetch(&p->staged.actions, file.inode, dot);
	plan_actions_add(&p->staged.actions,
			 (struct plan_action){.kind = PLAN_READ,
					      .version = {file.inode, dot, LISTING_BYTES_MAX}});
	p->stage = SIDE_READ_LISTING;
	return true;
}

static bool advance(struct staged_plan *staged, const struct plan_context *cx)
{
	struct side_plan *p = (struct side_plan *)staged;

	/* If an old listing could not be removed, saving the new one reports that. */
	if (!p->error && p->stage != SIDE_CLEAR_LISTING)
		p->error = staged->actions.error == ERR_STALE ? ERR_AGAIN : staged->actions.error;
	if (p->error && p->stage != SIDE_SAVE_LISTING) /* A partial listing is removed first. */
		return end(p, SIDE_FAILED);
	switch (p->stage) {
	case SIDE_BEGUN:
		break;
	case SIDE_READ_LISTING:
		p->listing = staged->actions.data;
		staged->actions.data = (struct wr){0};
		return start_fetching(p, cx);
	case SIDE_FETCH:
		return continue_fetching(p, cx);
	case SIDE_CLEAR_LISTING:
		return plan_listing_save(p);
	case SIDE_SAVE_LISTING:
		return plan_listing_removal(p, cx->node, SIDE_REMOVE_LISTING);
	case SIDE_REMOVE_LISTING:
		return start_applying(p, cx);
	case SIDE_APPLY:
		return continue_applying(p, cx);
	case SIDE_ACCEPT:
		return continue_accepting(p, cx);
	}
	return start(p, cx);
}

void side_plan_begin(struct side_plan *p, const struct side_request *request)
{
	memset(p, 0, offsetof(struct side_plan, group));
	p->staged.advance = advance;
	/* A plan that removes entries must come from one state of the tree. */
	p->staged.may_yield = request->is_dry_run;
	p->request = *request;
}

void side_plan_fini(struct side_plan *p)
{
	plan_actions_reset(&p->staged.actions);
	wr_fini(&p->listing);
	map_free(p->items);
	free(p->steps);
	conflict_set_fini(&p->left);
}

enum side_absence side_plan_explain(const struct side_plan *p, struct view *v,
				    const struct conflict_set *set)
{
	bool has_conflict = false, has_git = false, has_unit = false, is_unit = false;

	assert(p->outcome == SIDE_NO_SIDES);
	if (p->request.is_repeated)
		return SIDE_NO_PREVIOUS;
	for (uint32_t k = 0; k < set->count; k++) {
		const struct listed_conflict *c = &set->at[k];

		if (!inode_equal(c->unit, p->request.dir))
			continue;
		const struct inode_id unit = conflict_set_find_unit(v, c->entry, INODE_ROOT);

		has_conflict = true;
		has_git |= c->repo != NULL;
		has_unit |= !inode_none(unit);
		is_unit |= inode_equal(unit, p->request.dir);
	}
	if (p->has_previous && !has_git)
		return SIDE_ALREADY_CHOSEN;
	if (is_unit)
		return SIDE_IS_CHANGED_UNIT;
	if (has_unit)
		return SIDE_HAS_CHANGED_UNIT;
	if (has_git)
		return SIDE_HAS_GIT;
	return has_conflict ? SIDE_INSEPARABLE : SIDE_NO_CONFLICTS;
}
