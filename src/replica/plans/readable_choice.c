// SPDX-License-Identifier: MIT
/*
 * readable_choice.c - the versions that "restore --unreadable" tries for a file, in order
 *
 * retention/fallback.h finds the newest earlier version that is complete here.  The versions that
 * it skips come first in the list, because a connected device may have a later one than this
 * device.  Fragments come last, so that a finished version is preferred even if it must be fetched.
 */
#include "replica/plans/readable_choice.h"
#include "base/room.h"
#include "codec/manifest.h"
#include "replica/retention/fallback.h"
#include "replica/tree/query/saves.h"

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
	at[list->count++].is_unfinished = saves_is_unfinished(v, version);
	return ERR_OK;
}

/* Return true if a version is to be tried before another.  Within each kind, the file's own
 * versions keep their order, and those of the files that it has replaced follow, newest first. */
static bool precedes(const struct past_version *a, const struct past_version *b,
		     struct inode_id file)
{
	if (a->is_unfinished != b->is_unfinished)
		return b->is_unfinished;
	if (inode_equal(a->inode, file) != inode_equal(b->inode, file))
		return inode_equal(a->inode, file);
	return a->t > b->t;
}

static enum err insert(struct view *v, struct inode_id file, const struct history_version *version,
		       struct past_versions *list)
{
	const enum err e = append(v, version, list);

	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	struct past_version *at = list->at;
	uint32_t k = list->count - 1;
	const struct past_version added = at[k];

	for (; k && precedes(&added, &at[k - 1], file); k--)
		at[k] = at[k - 1];
	at[k] = added;
	return ERR_OK;
}

static enum err add_skipped(struct view *v, const struct fallback *search,
			    struct past_versions *list)
{
	/* The other side of a conflict is not this file's past. */
	if (search->tried.end == HISTORY_DROPPED || search->tried.end == HISTORY_PROMOTED)
		return ERR_OK;
	return insert(v, search->file, &search->tried, list);
}

static enum err add_found(struct view *v, const struct fallback *search, struct past_versions *list)
{
	const enum err e = insert(v, search->file, &search->found, list);

	if (e || inode_none(search->fragment.inode))
		return e;
	return insert(v, search->file, &search->fragment, list);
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

static bool is_here(struct node *n, const struct past_version *version)
{
	uint64_t local;

	return !node_local_bytes(n, past_bytes(version), &local) &&
	       local == manifest_size(past_bytes(version));
}

struct passed_over readable_choice_passed_over(struct node *n, const struct past_versions *list,
					       uint32_t restored)
{
	const struct past_version *newest = NULL;

	assert(restored < list->count);
	for (uint32_t k = restored + 1; k < list->count; k++) {
		const struct past_version *version = &list->at[k];

		if (!version->is_unfinished || version->t < list->at[restored].t)
			continue;
		if (is_here(n, version))
			return version_choice_describe(version);
		if (!newest) /* A keeper may have it. */
			newest = version;
	}
	return version_choice_describe(newest);
}
