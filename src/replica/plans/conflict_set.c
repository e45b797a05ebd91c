// SPDX-License-Identifier: MIT
/* conflict_set.c - see conflict_set.h */
#include "replica/plans/conflict_set.h"
#include "base/bisect.h"
#include "base/room.h"
#include "replica/plans/past_path.h"
#include "replica/special/repo.h"
#include "replica/tree/names.h"
#include "replica/tree/query/conflicts.h"
#include "replica/tree/query/doubled.h"
#include "replica/tree/query/gitdir.h"
#include <stdlib.h>

static struct bytes name_of(const struct shown *entry)
{
	return (struct bytes){entry->name, entry->name_len};
}

/* ---- listing ---- */

/* Return the name that an entry would have without the conflict. */
static struct plan_name contested_name(struct view *v, const struct shown *entry)
{
	uint8_t original[NAME_BYTES_MAX];
	struct shown rival;
	size_t len;

	if (entry->type == TYPE_DIR) /* Directories are merged, so they contend with nothing. */
		return plan_name_of(name_of(entry));
	if (entry->kind != SHOWN_COPY && !entry->suffixed &&
	    names_original(name_of(entry), original, &len))
		return plan_name_of((struct bytes){original, len});
	if (doubled_is_conflict(v, entry, &rival))
		return plan_name_of(name_of(&rival));
	return plan_name_of((struct bytes){entry->nominal, entry->nominal_len});
}

/* Directories come last, because their entries may be all that keeps them. */
static int compare_groups(const struct listed_conflict *a, const struct listed_conflict *b)
{
	int order = (a->entry.type == TYPE_DIR) - (b->entry.type == TYPE_DIR);

	if (!order)
		order = inode_compare(a->entry.at, b->entry.at);
	return order ? order : bytes_compare(plan_name_bytes(&a->name), plan_name_bytes(&b->name));
}

static int compare_conflicts(const void *a, const void *b)
{
	const struct listed_conflict *x = a, *y = b;
	const int order = compare_groups(x, y);

	return order ? order : bytes_compare(name_of(&x->entry), name_of(&y->entry));
}

static enum err add(struct conflict_set *set, struct view *v, const struct conflict *found)
{
	struct listed_conflict *at = room_for_one(set->at, set->count, &set->room, sizeof(*at));
	struct gitdir_place place;

	if (!at)
		return fail(ERR_NOMEM);
	set->at = at;
	struct listed_conflict *c = &at[set->count++];

	*c = (struct listed_conflict){
		.kind = found->kind, .entry = found->s, .name = contested_name(v, &found->s)};
	const enum err e = git_conflict_add(&set->repos, v, &c->entry, &c->repo);

	if (e || !c->repo)
		return e;
	c->is_ref = c->entry.type == TYPE_FILE && gitdir_locate(v, c->entry.at, &place) &&
		    place.area == GITDIR_REFS;
	c->is_reftable_list = !c->is_ref && names_is_dated(name_of(&c->entry)) &&
			      bytes_equal(plan_name_bytes(&c->name), bytes_text("tables.list"));
	return ERR_OK;
}

enum err conflict_set_load(struct conflict_set *set, const struct plan_context *cx)
{
	struct conflicts *search = conflicts_new();
	enum err e = search ? ERR_OK : fail(ERR_NOMEM);

	assert(!set->count && !set->repos);
	while (!e || e == ERR_AGAIN) {
		struct conflict found;

		e = conflicts_next(plan_context_view(cx), search, &found);
		if (!e)
			e = add(set, plan_context_view(cx), &found);
		plan_context_yield(cx);
	}
	conflicts_free(search);
	if (set->count)
		qsort(set->at, set->count, sizeof(*set->at), compare_conflicts);
	return e == ERR_NOENT ? ERR_OK : e;
}

void conflict_set_fini(struct conflict_set *set)
{
	git_conflict_free(set->repos);
	free(set->at);
	*set = (struct conflict_set){0};
}

bool conflict_set_is_below(struct view *v, const struct shown *entry, struct inode_id dir)
{
	struct shown up = *entry;

	while (!inode_equal(up.at, dir))
		if (view_find(v, up.at, &up) || up.kind == SHOWN_ROOT)
			return false;
	return true;
}

struct inode_id conflict_set_find_unit(struct view *v, struct shown entry, struct inode_id top)
{
	struct inode_id unit = {0, 0};

	while (!inode_equal(entry.id, top) && entry.kind != SHOWN_ROOT &&
	       !view_find(v, entry.at, &entry))
		if (repo_is_opaque(name_of(&entry)))
			unit = entry.id;
	return unit;
}

/* ---- selecting ---- */

/* Select the group of an entry that contends for a name.  Returns false if there is none. */
static bool select_group(struct conflict_set *set, const struct shown *entry, struct plan_name name,
			 struct inode_id unit)
{
	const struct listed_conflict key = {.entry = *entry, .name = name};
	const uint32_t first = BISECT(k, set->count, compare_groups(&set->at[k], &key) < 0);
	uint32_t end = first;

	for (; end < set->count && compare_groups(&set->at[end], &key) == 0; end++) {
		set->at[end].is_selected = true;
		set->at[end].unit = unit;
	}
	return end > first;
}

static bool is_in_repo(const struct listed_conflict *c, struct inode_id repo)
{
	return c->repo && inode_equal(c->repo->repo, repo);
}

enum err conflict_set_select(struct conflict_set *set, const struct plan_context *cx,
			     const struct conflict_query *query, bool *ret_any)
{
	struct inode_id repo = {0, 0};
	struct shown top;
	const enum err e = past_path_lookup(plan_context_view(cx), query->path, &top);

	if (e)
		return e;
	if (top.kind != SHOWN_ROOT &&
	    select_group(set, &top, contested_name(plan_context_view(cx), &top),
			 (struct inode_id){0, 0}))
		*ret_any = true;
	if (top.type != TYPE_DIR)
		return ERR_OK;
	if (!git_conflict_repo_at(plan_context_view(cx), &top, &repo) && !query->is_recursive)
		return ERR_OK;
	for (uint32_t k = 0; k < set->count; k++) {
		struct listed_conflict *c = &set->at[k];
		struct view *v = plan_context_view(cx);

		if (is_in_repo(c, repo) ||
		    (query->is_recursive && conflict_set_is_below(v, &c->entry, top.id))) {
			*ret_any = c->is_selected = true;
			c->is_with_repo = c->repo != NULL;
			c->unit = conflict_set_find_unit(v, c->entry, top.id);
		}
		plan_context_yield(cx);
	}
	return ERR_OK;
}

void conflict_set_list_repairs(const struct conflict_set *set, struct view *v,
			       const struct conflict_query *query, struct wr *ret)
{
	struct gitdir_place place;
	struct shown top, dir;

	if (past_path_lookup(v, query->path, &top))
		return;
	/* Keeping both copies of a ref must not leave one with a name that git rejects. */
	if (git_conflict_repo_at(v, &top, &place.repo) ||
	    (query->keep.kind == KEEP_BOTH && gitdir_locate(v, top.at, &place)))
		wr_raw(ret, &place.repo, sizeof(place.repo));
	if (!query->is_recursive)
		return;
	for (const struct git_conflict *c = set->repos; c; c = c->next)
		if (!view_find(v, c->repo, &dir) && dir.kind != SHOWN_ROOT &&
		    conflict_set_is_below(v, &dir, top.id))
			wr_raw(ret, &c->repo, sizeof(c->repo));
}

bool conflict_set_inherit(struct conflict_set *set, const struct listed_conflict *old)
{
	if (!old->is_selected)
		return false;
	bool is_left = select_group(set, &old->entry, old->name, old->unit);

	if (!old->repo || old->repo->is_inherited)
		return false;
	if (!old->is_with_repo)
		return !is_left;
	old->repo->is_inherited = true;
	for (uint32_t k = 0; k < set->count; k++)
		if (is_in_repo(&set->at[k], old->repo->repo))
			is_left = set->at[k].is_selected = set->at[k].is_with_repo = true;
	return !is_left;
}

void conflict_set_deselect_repos(struct conflict_set *set)
{
	for (uint32_t k = 0; k < set->count; k++)
		if (set->at[k].repo)
			set->at[k].is_selected = false;
}

/* ---- the order of resolving ---- */

bool conflict_set_needs_side(const struct listed_conflict *c, struct keep_option keep)
{
	if (!c->is_selected || inode_none(c->unit))
		return false;
	if (keep.kind == KEEP_NAMED) /* In a git repository, a name never means a device. */
		return !c->repo;
	return keep_option_is_side(keep);
}

void conflict_set_take_unit(struct conflict_set *set, struct view *v, struct inode_id dir)
{
	for (uint32_t k = 0; k < set->count; k++) {
		struct listed_conflict *c = &set->at[k];

		if (conflict_set_is_below(v, &c->entry, dir))
			c->unit = dir;
		if (inode_equal(c->unit, dir))
			c->is_selected = false;
	}
}

/* The cursor runs through the set twice.  Refs come first: if one cannot be decided, the index and
 * HEAD of its repository must stay. */
bool conflict_set_next_group(const struct conflict_set *set, uint64_t *cursor,
			     struct conflict_range *ret)
{
	while (*cursor < 2 * (uint64_t)set->count) {
		const bool wants_refs = *cursor < set->count;
		const uint32_t first = (uint32_t)(*cursor % set->count);
		const struct listed_conflict *c = &set->at[first];
		uint32_t end = first + 1;

		while (end < set->count && compare_groups(c, &set->at[end]) == 0)
			end++;
		*cursor += end - first;
		*ret = (struct conflict_range){first, end - first};
		if (c->is_selected && (c->is_ref || c->is_reftable_list) == wants_refs)
			return true;
	}
	return false;
}
