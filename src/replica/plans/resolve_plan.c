// SPDX-License-Identifier: MIT
/*
 * resolve_plan.c - end the conflict of one group of entries
 *
 * resolve_choice.c decides, and this file turns the decision into actions.  A file of a git
 * repository first needs the repository's tips.  A directory then also ends the conflicts of the
 * directories below it that have survived with it.
 *
 * I1  The actions expect the members as they were when the group was gathered, because the decision
 *     rests on who wrote those versions.
 * I2  The members that lose are removed in the step that installs the one that stays.
 * I3  After one group of a whole repository has failed, its other groups are left alone.
 */
#include "replica/plans/resolve_plan.h"
#include "base/room.h"

static bool end(struct resolve_plan *p, enum resolve_refusal refusal)
{
	struct git_conflict *repo = p->group.listed.repo;

	p->refusal = refusal;
	if (refusal && repo)
		repo->has_failed = true;
	if (!refusal && repo && p->group.listed.is_with_repo)
		repo->has_resolved = true;
	return false;
}

static bool end_with_error(struct resolve_plan *p, enum err e)
{
	p->error = e;
	return end(p, RESOLVE_FAILED);
}

/* ---- actions ---- */

/* Keep a member.  Unless contents is NULL, the member gets that version. */
static void add_keep(struct resolve_plan *p, struct view *v, uint32_t member,
		     const struct past_version *contents)
{
	const struct conflict_group *g = &p->group;
	struct plan_actions *list = &p->staged.actions;
	struct recreation *source = &list->source;
	const bool takes_name = resolve_choice_has_only_ref_copies(g) && !g->is_beside_dir &&
				git_conflict_may_rename(g->listed.repo, v, &g->listed.entry);

	if (contents) {
		wr_bytes(&source->content, past_bytes(contents));
		source->what = (struct make){.type = TYPE_FILE,
					     .mode = 0644,
					     .content = wr_view(&source->content),
					     .mtime_ns = contents->mtime_ns};
	}
	if (source->content.bad)
		list->error = fail(ERR_NOMEM);
	for (uint32_t k = 0; k < g->count; k++) /* I1, I2 */
		plan_actions_expect(list, g->members[k].seen);
	plan_actions_add(list,
			 (struct plan_action){.kind = PLAN_KEEP,
					      .keep = {member, takes_name, contents != NULL}});
}

/* Give the member that has stayed the contested name, if only copies were left.  The rename is a
 * step of its own, because EV_SETTLE would replace a file that has taken the name meanwhile. */
static void add_rename(struct resolve_plan *p)
{
	const struct conflict_group *g = &p->group;
	struct plan_entry kept = g->members[p->choice.member].seen;

	if (g->holder >= 0 || g->is_beside_dir || g->is_location)
		return;
	if (g->listed.repo) /* git gives its files names with a meaning. */
		return;
	kept.match = PLAN_MATCH_INODE;
	plan_actions_expect(&p->staged.actions, kept);
	plan_actions_add(&p->staged.actions, (struct plan_action){.kind = PLAN_RENAME});
}

/* Return true if a member is the conflict copy of a file with hard links. */
static bool is_copy_of_linked_file(const struct conflict_group *g, struct view *v, uint32_t member)
{
	struct view_attr attr;

	if (g->holder < 0 || (int32_t)member == g->holder)
		return false;
	if (!inode_derived(g->members[member].entry.id))
		return false;
	return !view_stat(v, g->members[g->holder].entry.id, &attr) && attr.type == TYPE_FILE &&
	       attr.nlink > 1;
}

static enum err plan_keep_one(struct resolve_plan *p, struct node *n)
{
	const struct conflict_group *g = &p->group;
	const struct shown *chosen = &g->members[p->choice.member].entry;
	struct past_conflict sides;

	if (!is_copy_of_linked_file(g, node_view(n), p->choice.member)) {
		add_keep(p, node_view(n), p->choice.member, NULL);
		add_rename(p);
		return ERR_OK;
	}
	/* A rename would leave the other links with the version that lost, so the file gets the
	 * copy's version instead.  That version lacks the writes that are not committed yet. */
	if (node_is_written(n, chosen->id))
		return fail(ERR_BUSY);
	const enum err e = past_conflict(node_view(n), chosen, &sides);

	if (e)
		return e;
	add_keep(p, node_view(n), (uint32_t)g->holder, &sides.mine);
	past_conflict_fini(&sides);
	return ERR_OK;
}

/* Returns false if no member has a base. */
static bool plan_keep_base(struct resolve_plan *p, struct view *v)
{
	for (uint32_t k = 0; k < p->group.count; k++) {
		struct past_conflict sides;

		if (past_conflict(v, &p->group.members[k].entry, &sides))
			continue;
		const bool has_base = sides.base.content_len > 0;

		if (has_base) {
			/* The base may have expired on the devices that had its blocks. */
			plan_actions_fetch(&p->staged.actions, sides.base.inode, sides.base.dot);
			add_keep(p, v, p->choice.member, &sides.base);
			add_rename(p);
		}
		past_conflict_fini(&sides);
		if (has_base)
			return true;
	}
	return false;
}

static void plan_removal(struct resolve_plan *p)
{
	for (uint32_t k = 0; k < p->group.count; k++) {
		plan_actions_expect(&p->staged.actions, p->group.members[k].seen); /* I1 */
		plan_actions_add(&p->staged.actions, (struct plan_action){.kind = PLAN_REMOVE});
	}
}

/* ---- directories ---- */

static bool continue_refill(struct resolve_plan *p, const struct plan_context *cx)
{
	p->stage = RESOLVE_REFILL;
	if (refill_plan_advance(&p->refill, cx, &p->staged.actions))
		return true;
	p->refilled = p->refill.restored;
	p->error = p->refill.error;
	if (p->error)
		return end(p, RESOLVE_REFILL_FAILED);
	if (!p->refilled)
		return end(p, RESOLVE_NOTHING_TO_REFILL);
	conflict_group_plan_accept(&p->group, &p->staged.actions);
	p->stage = RESOLVE_SETTLE;
	return true;
}

/* Return true if the plan also accepts the directories below that one side had removed.  A
 * directory that stays because of a file deep in it keeps those between them. */
static bool accepts_below(const struct resolve_plan *p)
{
	const struct conflict_group *g = &p->group;
	const enum resolution resolution = p->choice.resolution;

	if (g->members[0].entry.type != TYPE_DIR)
		return false;
	if (resolution == RESOLUTION_REFILL)
		return true;
	if (resolution != RESOLUTION_ACCEPT && resolution != RESOLUTION_KEEP_ONE)
		return false;
	if (g->is_emptied && g->listed.kind == CONFLICT_EMPTIED && !g->listed.is_with_repo)
		return true;
	return !p->request.is_recursive;
}

static bool continue_below(struct resolve_plan *p, struct view *v)
{
	const struct conflict_set *set = p->request.set;
	struct plan_actions *list = &p->staged.actions;

	while (p->next_below < set->count) {
		const struct listed_conflict *c = &set->at[p->next_below++];

		if (c->kind != CONFLICT_SURVIVORS ||
		    !conflict_set_is_below(v, &c->entry, p->group.members[0].entry.id))
			continue;
		plan_actions_reset(list);
		list->dir = c->entry.at;
		list->name = c->name;
		plan_actions_expect(list,
				    (struct plan_entry){c->name, .match = PLAN_MATCH_ANYTHING});
		plan_actions_add(list, (struct plan_action){.kind = PLAN_ACCEPT});
		return true;
	}
	return end(p, RESOLVE_NOT_REFUSED);
}

/* ---- the decision ---- */

static bool plan_resolution(struct resolve_plan *p, const struct plan_context *cx)
{
	const struct conflict_group *g = &p->group;
	struct plan_actions *list = &p->staged.actions;
	enum err e = ERR_OK;

	plan_actions_reset(list);
	list->dir = g->listed.entry.at;
	list->name = g->listed.name;
	p->stage = RESOLVE_SETTLE;
	p->choice = resolve_choice(g, p->request.keep);
	switch (p->choice.resolution) {
	case RESOLUTION_REFUSE:
		return end(p, p->choice.refusal);
	case RESOLUTION_ACCEPT:
		conflict_group_plan_accept(g, list);
		break;
	case RESOLUTION_KEEP_ONE:
		e = plan_keep_one(p, cx->node);
		break;
	case RESOLUTION_KEEP_BASE:
		if (!plan_keep_base(p, plan_context_view(cx)))
			return end(p, RESOLVE_NO_BASE);
		break;
	case RESOLUTION_REMOVE:
		plan_removal(p);
		break;
	case RESOLUTION_REFILL:
		refill_plan_begin(&p->refill, plan_context_view(cx), &g->listed.entry, &g->emptied);
		return continue_refill(p, cx);
	}
	return e ? end_with_error(p, e) : true;
}

/* ---- git ---- */

/* Leave a list of reftables to the client, and with it the rest of its repository. */
static bool defer_reftables(struct resolve_plan *p, struct view *v)
{
	const struct conflict_group *g = &p->group;
	const struct keep_option keep = p->request.keep;
	struct git_conflict *repo = g->listed.repo;
	struct inode_id gitdir = repo->repo;

	if (!p->request.is_mounted)
		return end(p, RESOLVE_NEEDS_MOUNT);
	if (!p->request.runs_git || !g->listed.is_with_repo || g->holder < 0)
		return end(p, RESOLVE_NEEDS_REPOSITORY);
	if (!keep_option_is_side(keep) && keep.kind != KEEP_BOTH)
		return end(p, RESOLVE_NEEDS_REPOSITORY);
	const int32_t side = keep.kind == KEEP_BOTH ? g->holder : resolve_choice_git_side(g, keep);

	(void)view_parent(v, g->listed.entry.at, &gitdir);
	for (int32_t k = 0; k < (int32_t)g->count; k++) {
		if (k == g->holder)
			continue;
		struct git_reftable *at = room_for_one(repo->reftables, repo->reftable_count,
						       &repo->reftable_room, sizeof(*at));

		if (!at)
			return end_with_error(p, fail(ERR_NOMEM));
		repo->reftables = at;
		at += repo->reftable_count++;
		*at = (struct git_reftable){g->members[k].entry.id, gitdir, .is_kept = k == side};
		memcpy(at->device, g->members[k].author.name, sizeof(at->device));
		memcpy(at->winner, g->members[g->holder].author.name, sizeof(at->winner));
	}
	return end(p, RESOLVE_NOT_REFUSED);
}

static bool plan_in_repo(struct resolve_plan *p, const struct plan_context *cx)
{
	const struct listed_conflict *listed = &p->group.listed;
	struct git_conflict *repo = listed->repo;

	if (listed->is_with_repo && keep_option_is_side(p->request.keep) && !repo->is_checked) {
		repo->is_checked = true;
		p->obstacle =
			git_conflict_check_sides(repo, plan_context_view(cx), &p->obstacle_tip);
		if (p->obstacle)
			return end(p, RESOLVE_GIT_OBSTACLE);
	}
	if (listed->is_reftable_list)
		return defer_reftables(p, plan_context_view(cx));
	return plan_resolution(p, cx);
}

static bool after_read(struct resolve_plan *p, const struct plan_context *cx)
{
	struct git_conflict *repo = p->group.listed.repo;

	repo->tips.count = 0;
	const enum err e = git_conflict_list_tips(repo, cx, &p->staged.actions, &repo->tips);

	if (e)
		return end_with_error(p, e);
	repo->has_tips = true;
	return plan_in_repo(p, cx);
}

/* ---- stages ---- */

static bool start(struct resolve_plan *p, const struct plan_context *cx)
{
	struct git_conflict *repo = p->group.listed.repo;

	if (!repo)
		return plan_resolution(p, cx);
	if (repo->has_tips)
		return plan_in_repo(p, cx);
	git_conflict_plan_read(repo, plan_context_view(cx), &p->staged.actions);
	p->stage = RESOLVE_READ;
	return true;
}

static bool advance(struct staged_plan *staged, const struct plan_context *cx)
{
	struct resolve_plan *p = (struct resolve_plan *)staged;

	assert(p->group.count > 0);
	switch (p->stage) {
	case RESOLVE_BEGUN:
		return start(p, cx);
	case RESOLVE_READ:
		return after_read(p, cx);
	case RESOLVE_REFILL:
		return continue_refill(p, cx);
	case RESOLVE_SETTLE:
		break;
	}
	if (staged->actions.error)
		return end_with_error(p, staged->actions.error);
	if (!accepts_below(p))
		return end(p, RESOLVE_NOT_REFUSED);
	return continue_below(p, plan_context_view(cx));
}

bool resolve_plan_begin(struct resolve_plan *p, struct node *n,
			const struct resolve_request *request)
{
	assert(request->group.first + request->group.count <= request->set->count);
	const struct listed_conflict *listed = &request->set->at[request->group.first];

	memset(p, 0, offsetof(struct resolve_plan, group));
	p->staged.advance = advance;
	p->request = *request;
	conflict_group_gather(&p->group, n, listed, request->group.count);
	if (!p->group.count)
		return false;
	if (!listed->is_with_repo)
		return true;
	if (listed->repo->has_failed) /* I3 */
		return false;
	/* The client resolves the rest after it has merged the reftables. */
	return !listed->repo->reftable_count || listed->is_reftable_list;
}

void resolve_plan_fini(struct resolve_plan *p)
{
	plan_actions_reset(&p->staged.actions);
	refill_plan_fini(&p->refill);
}
