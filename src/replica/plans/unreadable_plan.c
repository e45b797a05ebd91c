// SPDX-License-Identifier: MIT
/*
 * unreadable_plan.c - return one unreadable file to its last readable version
 *
 * A file is unreadable if no reachable keeper has it, and an attempt to fetch it fails.  The plan
 * then tries the versions of readable_choice.h.  parts/fs/node_unread.c decides how the unreadable
 * version is kept.
 *
 * I1  A file is left alone if a keeper that is only away has it.
 * I2  No version is skipped that a keeper may have, because the keeper would then let it expire.
 * I3  Only the version whose fetch has failed is replaced.
 */
#include "replica/plans/unreadable_plan.h"
#include "codec/manifest.h"
#include "replica/parts/copies/verdict.h"
#include "replica/parts/keeping/node_cache.h"
#include "replica/plans/put_plan.h"
#include "replica/plans/readable_choice.h"
#include "replica/retention/cache.h"
#include "replica/tree/query/gitdir.h"

static bool end(struct unreadable_plan *p, enum unreadable_outcome outcome)
{
	p->outcome = outcome;
	return false;
}

static bool end_with_error(struct unreadable_plan *p, enum err e)
{
	p->error = e;
	return end(p, UNREADABLE_FAILED);
}

static bool is_incomplete(struct node *n, const struct shown *file)
{
	struct view_attr attr;
	uint64_t local;

	if (node_is_written(n, file->file))
		return false;
	if (view_stat(node_view(n), file->id, &attr) || !attr.content.len)
		return false;
	const uint64_t size = manifest_size(attr.content);

	return node_local_bytes(n, attr.content, &local) || local < size;
}

/* Return the error of the actions that have fetched a version.  A fetch also fails without space,
 * and that gives ERR_NOSPC if another device is expected to supply the version. */
static enum err fetch_error(const struct unreadable_plan *p, struct node *n, struct dot version)
{
	const enum err e = p->staged.actions.error;

	if (e != ERR_UNREACHABLE && e != ERR_NODATA)
		return e;
	/* A restore may use a keeper's reserve. */
	if (!cache_is_at_keep_free(node_cache_limits(n)))
		return ERR_UNREACHABLE;
	if (!node_has_member_session(n))
		return ERR_UNREACHABLE;
	const struct verdict_sources sources = verdict_sources(n, p->file.file, version);

	if (sources.has_author)
		return ERR_NOSPC;
	if (sources.has_keeper)
		return ERR_NOSPC;
	if (sources.has_candidate)
		return ERR_NOSPC;
	return ERR_UNREACHABLE;
}

static void note_sources(struct unreadable_plan *p, struct node *n)
{
	const struct verdict_sources sources = verdict_sources(n, p->file.file, p->seen.version);

	p->has_author = sources.has_author;
	if (sources.absent_keeper)
		node_display_name(n, sources.absent_keeper, p->keeper);
	if (sources.unasked_keeper)
		node_display_name(n, sources.unasked_keeper, p->unasked_keeper);
}

static bool plan_fetch(struct unreadable_plan *p, const struct plan_context *cx)
{
	struct node *n = cx->node;
	enum err read_error;
	int64_t read_ms;

	if (view_find(node_view(n), p->inode, &p->file) || !is_incomplete(n, &p->file))
		return end(p, UNREADABLE_READABLE);
	p->treatment = node_unread_plan(n, &p->file);
	if (p->treatment == UNREAD_SKIP)
		return end(p, UNREADABLE_READABLE);
	p->seen = plan_actions_observe(n, &p->file);
	note_sources(p, n);
	const enum err e = readable_choice_list(cx, p->inode, &p->candidates);

	if (e)
		return end_with_error(p, e);
	/* A file without earlier versions is not downloaded just to test that it can be. */
	if (!p->candidates.count && p->has_author &&
	    !node_last_failure(n, p->inode, &read_error, &read_ms))
		return end(p, UNREADABLE_UNCHECKED);
	plan_actions_fetch(&p->staged.actions, p->file.file, p->seen.version);
	p->stage = UNREADABLE_FETCH;
	return true;
}

static bool has_changed(const struct unreadable_plan *p, struct node *n)
{
	struct shown now;

	if (view_lookup(node_view(n), p->file.at, plan_name_bytes(&p->seen.name), &now))
		return true;
	const struct plan_entry entry = plan_actions_observe(n, &now);

	return !inode_equal(entry.inode, p->seen.inode) || entry.match != PLAN_MATCH_VERSION ||
	       dot_compare(entry.version, p->seen.version) != 0;
}

static bool plan_next_candidate(struct unreadable_plan *p, struct node *n)
{
	if (p->tried == p->candidates.count)
		return end(p, UNREADABLE_LOST);
	if (has_changed(p, n)) /* I3 */
		return end_with_error(p, ERR_STALE);
	put_plan_fill(&p->staged.actions, n,
		      &(struct put_request){.at = {p->file.at, plan_name_bytes(&p->seen.name)},
					    .inode = p->file.id,
					    .version = &p->candidates.at[p->tried++],
					    .keeps_current = true});
	p->stage = UNREADABLE_PUT;
	return true;
}

static bool plan_withdrawal(struct unreadable_plan *p)
{
	struct plan_actions *list = &p->staged.actions;

	plan_actions_reset(list);
	list->dir = p->file.at;
	plan_actions_expect(list, p->seen); /* I3 */
	plan_actions_add(list, (struct plan_action){.kind = PLAN_WITHDRAW});
	p->stage = UNREADABLE_WITHDRAW;
	return true;
}

static bool after_fetch(struct unreadable_plan *p, struct node *n)
{
	const enum err e = fetch_error(p, n, p->seen.version);

	if (!e)
		return end(p, UNREADABLE_READABLE);
	if (e != ERR_UNREACHABLE)
		return end_with_error(p, e);
	p->has_author_failed = p->has_author;
	if (p->keeper[0]) /* I1 */
		return end(p, UNREADABLE_AWAITS_KEEPER);
	if (p->treatment == UNREAD_REPORT) {
		if (!gitdir_enclosing(node_view(n), p->file.at, &p->repository))
			p->repository = (struct inode_id){0, 0};
		return end(p, UNREADABLE_GIT_OBJECT);
	}
	return p->treatment == UNREAD_WITHDRAW ? plan_withdrawal(p) : plan_next_candidate(p, n);
}

static bool after_withdrawal(struct unreadable_plan *p)
{
	const enum err e = p->staged.actions.error;

	if (e == ERR_UNREACHABLE)
		return end(p, UNREADABLE_LOST);
	return e ? end_with_error(p, e) : end(p, UNREADABLE_COPY_REMOVED);
}

static bool end_restored(struct unreadable_plan *p, struct node *n)
{
	assert(p->tried > 0);
	p->is_unfinished = p->candidates.at[p->tried - 1].is_unfinished;
	p->passed_over = readable_choice_passed_over(n, &p->candidates, p->tried - 1);
	return end(p, p->treatment == UNREAD_COPY ? UNREADABLE_RESTORED_WITH_COPY
						  : UNREADABLE_RESTORED_WITH_MARK);
}

static bool after_put(struct unreadable_plan *p, struct node *n)
{
	/* Equal contents are no more readable than before. */
	const enum err e = p->staged.actions.is_unchanged
				   ? ERR_UNREACHABLE
				   : fetch_error(p, n, p->candidates.at[p->tried - 1].dot);

	assert(p->treatment == UNREAD_COPY || p->treatment == UNREAD_AWAIT);
	if (!e)
		return end_restored(p, n);
	if (e != ERR_UNREACHABLE)
		return end_with_error(p, e);
	if (p->unasked_keeper[0]) { /* I2 */
		memcpy(p->keeper, p->unasked_keeper, sizeof(p->keeper));
		return end(p, UNREADABLE_AWAITS_KEEPER);
	}
	return plan_next_candidate(p, n);
}

static bool advance(struct staged_plan *staged, const struct plan_context *cx)
{
	struct unreadable_plan *p = (struct unreadable_plan *)staged;

	switch (p->stage) {
	case UNREADABLE_BEGUN:
		break;
	case UNREADABLE_FETCH:
		return after_fetch(p, cx->node);
	case UNREADABLE_WITHDRAW:
		return after_withdrawal(p);
	case UNREADABLE_PUT:
		return after_put(p, cx->node);
	}
	return plan_fetch(p, cx);
}

void unreadable_plan_begin(struct unreadable_plan *p, struct inode_id file)
{
	*p = (struct unreadable_plan){.staged.advance = advance, .inode = file};
}

void unreadable_plan_fini(struct unreadable_plan *p)
{
	plan_actions_reset(&p->staged.actions);
	past_versions_fini(&p->candidates);
}
