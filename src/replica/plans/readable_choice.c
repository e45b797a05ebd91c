// SPDX-License-Identifier: MIT
/*
 * readable_choice.c - the versions that "restore --unreadable" tries for a file, in order
 *
 * retention/fallback.h finds the newest earlier version that is complete here.  The versions that
 * it skips come first in the list, because a connected device may have a later one than this
 * device.
 */
#include "replica/plans/readable_choice.h"
#include "base/room.h"
#include "replica/retention/fallback.h"

/* Append a version.  Returns ERR_NOENT if it has expired meanwhile. */
static enum err append(struct view *v, const struct history_version *version,
		       struct past_versions *list)
{
	struct past_version *at = room_for_one(list->at, list->count, &list->room, sizeof(*at));

	if (!at)
		return fail(ERR_NOMEM);
	list->at = at;
	at[list->count] = (struct past_version){0};
	const enum err e = past_content(v, version->inode, version->h.o.dot, &at[list->count]);

	if (e)
		return e;
	list->count++;
	return ERR_OK;
}

/* Insert the version that a search has skipped.  The file's own versions stay first, and those of
 * the files that it has replaced follow, newest first. */
static enum err add_skipped(struct view *v, const struct fallback *search,
			    struct past_versions *list)
{
	/* The other side of a conflict is not this file's past. */
	if (search->tried.end == HISTORY_DROPPED || search->tried.end == HISTORY_PROMOTED)
		return ERR_OK;
	const enum err e = append(v, &search->tried, list);

	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	struct past_version *at = list->at;
	uint32_t k = list->count - 1;
	const struct past_version added = at[k];

	for (; k && at[k - 1].t < added.t && !inode_equal(at[k - 1].inode, search->file); k--)
		at[k] = at[k - 1];
	at[k] = added;
	return ERR_OK;
}

/* End the list with the version that a search has found, and drop the older ones of other files. */
static enum err add_found(struct view *v, const struct fallback *search, struct past_versions *list)
{
	const enum err e = append(v, &search->found, list);
	uint32_t kept = 0;

	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	const uint64_t found_t = list->at[list->count - 1].t;

	for (uint32_t k = 0; k < list->count; k++) {
		if (list->at[k].t < found_t && !inode_equal(list->at[k].inode, search->file))
			past_version_fini(&list->at[k]);
		else
			list->at[kept++] = list->at[k];
	}
	list->count = kept;
	assert(kept > 0 && list->at[kept - 1].t == found_t);
	return ERR_OK;
}

enum err readable_choice_list(const struct plan_context *cx, struct inode_id file,
			      struct past_versions *ret)
{
	struct fallback search = {0};
	enum err e = ERR_OK;

	assert(ret->count == 0);
	fallback_begin(&search, plan_context_view(cx), file);
	while (!e && !fallback_has_ended(&search)) {
		plan_context_yield(cx);
		e = fallback_step(&search, plan_context_view(cx));
		if (!e && search.has_skipped)
			e = add_skipped(plan_context_view(cx), &search, ret);
	}
	if (!e && !inode_none(search.found.inode))
		e = add_found(plan_context_view(cx), &search, ret);
	fallback_fini(&search);
	return e;
}
