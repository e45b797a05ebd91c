// SPDX-License-Identifier: MIT
/* remedies.c - see remedies.h */
#include "daemon/rpc/contents/remedies.h"
#include "base/cleanup.h"
#include "daemon/rpc/tell.h"
#include "folder/hosthistory.h"
#include "os/field.h"
#include "replica/parts/copies/tally.h"
#include "replica/parts/fs/node_absent.h"
#include "replica/parts/fs/node_unread.h"
#include "replica/parts/repair/node_salvage.h"
#include "replica/plans/readable_choice.h"
#include "replica/tree/query/gitdir.h"

#define SEARCH_STEPS_MAX 200000 /* so that "status" stays quick in a very large folder */

struct findings {
	bool is_restorable;
	struct inode_id repository; /* the first git directory that lacks an object, or zeros */
};

static bool may_be_readable(struct node *n, const struct past_version *version)
{
	if (node_absent_is_stored(n, past_bytes(version)))
		return true;
	if (node_salvage_is_alone(n))
		return false;
	return !version->is_unfinished; /* An interrupted upload leaves many of those. */
}

static bool has_earlier_version(const struct plan_context *cx, struct inode_id file)
{
	struct past_versions versions = {0};
	bool found = readable_choice_list(cx, file, &versions) != ERR_OK; /* It may have one. */

	for (uint32_t i = 0; !found && i < versions.count; i++)
		found = may_be_readable(cx->node, &versions.at[i]);
	past_versions_fini(&versions);
	return found;
}

static void examine(const struct plan_context *cx, struct inode_id id, struct findings *found)
{
	struct inode_id repository;
	struct shown file;

	if (view_find(node_view(cx->node), id, &file))
		return;
	switch (node_unread_plan(cx->node, &file)) {
	case UNREAD_SKIP:
		break;
	case UNREAD_WITHDRAW:
		found->is_restorable = true;
		break;
	case UNREAD_COPY:
	case UNREAD_AWAIT:
		found->is_restorable |= has_earlier_version(cx, id);
		break;
	case UNREAD_REPORT:
		if (inode_none(found->repository) &&
		    gitdir_enclosing(node_view(cx->node), file.at, &repository))
			found->repository = repository;
		break;
	}
}

/* Return false if the search has ended without an answer. */
static bool search(const struct plan_context *cx, const struct shown *top, struct findings *found)
{
	struct tally *t = tally_new(cx->node, top);
	enum err e = t ? ERR_AGAIN : fail(ERR_NOMEM);

	for (uint32_t steps = 0; steps < SEARCH_STEPS_MAX && !found->is_restorable; steps++) {
		struct tally_file file;

		if (e && e != ERR_AGAIN)
			break;
		e = tally_next(t, cx->node, &file);
		if (!e && file.verdict.kind == VERDICT_NO_HOLDER)
			examine(cx, file.shown, found);
		plan_context_yield(cx);
	}
	tally_free(t);
	return found->is_restorable || e == ERR_NOENT;
}

static void add_repository(struct host *h, struct inode_id repository, const char *folder_path,
			   json_t *to)
{
	const size_t len = strlen(folder_path);
	auto_wr buffer = {0};
	char *path = (char *)wr_span(&buffer, len + 2 * (size_t)PATHS_ENTRY_MAX);

	if (!path)
		return;
	char *inside = stpcpy(path, folder_path), *command = inside + PATHS_ENTRY_MAX;

	host_lock(h);
	const enum err e = view_path(node_view(host_node(h)), repository, inside, PATHS_ENTRY_MAX);

	host_unlock(h);
	if (e)
		return;
	tell_put(to, "git_directory", path);
	if (host_older_command(h, repository, path, command, PATHS_ENTRY_MAX))
		tell_put(to, "git_command", command);
}

void remedies_add(struct host *h, const struct remedies_request *request, json_t *to)
{
	const struct plan_context cx = hosthistory_context(h);
	struct findings found = {0};

	assert(request->files || !request->count);
	hosthistory_lock(h);
	const bool is_known = request->files || search(&cx, request->top, &found);

	for (size_t i = 0; i < request->count && !found.is_restorable; i++)
		examine(&cx, request->files[i], &found);
	hosthistory_unlock(h);
	if (!is_known)
		return;
	if (!found.is_restorable && !inode_none(found.repository)) {
		if (!request->folder_path) /* "restore --unreadable" then gives the advice. */
			return;
		add_repository(h, found.repository, request->folder_path, to);
	}
	field_set_flag(to, "restorable", found.is_restorable);
}
