// SPDX-License-Identifier: MIT
/* unread.c - see unread.h */
#include "replica/tree/merge/unread.h"
#include "replica/tree/merge/saved_edits.h"

static enum err emit(const struct emitter *emitter, enum mark_kind kind, const struct head *version,
		     struct bytes manifest)
{
	const struct saved_edits_mark mark =
		saved_edits_make(kind, version->o.dot, version->o.t, manifest);

	return saved_edits_emit(emitter, &mark);
}

static bool has(struct view *v, enum mark_kind kind, const struct head *version,
		struct bytes manifest)
{
	const struct saved_edits_mark mark =
		saved_edits_make(kind, version->o.dot, version->o.t, manifest);

	return saved_edits_has(v, &mark);
}

enum err unread_mark(const struct emitter *emitter, const struct head *version)
{
	return emit(emitter, MARK_OF_UNREAD, version, version->content);
}

bool unread_is_awaited(struct view *v, const struct head *version)
{
	return has(v, MARK_OF_UNREAD, version, version->content) &&
	       !has(v, MARK_OF_EDIT, version, version->content);
}

enum err unread_mark_substitute(const struct emitter *emitter, const struct head *version,
				struct bytes manifest)
{
	return emit(emitter, MARK_OF_SUBSTITUTE, version, manifest);
}

bool unread_is_substitute(struct view *v, const struct head *version, struct bytes manifest)
{
	return has(v, MARK_OF_SUBSTITUTE, version, manifest);
}
