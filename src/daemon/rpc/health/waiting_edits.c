// SPDX-License-Identifier: MIT
/* waiting_edits.c - edits that wait for the rest of their file: see waiting_edits.h */
#include "daemon/rpc/health/waiting_edits.h"
#include "daemon/rpc/last_path.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/tell.h"

#define ATTEMPT_MS 10000 /* for an attempt to ingest the draft to end */
#define REST_MS 5

struct edit {
	struct waiting_draft draft;
	char path[PATHS_ENTRY_MAX]; /* without a leading slash */
};

struct discarding {
	struct host *host;
	struct event event;
	enum err result;
};

bool waiting_edits_find(struct node *n, struct inode_id file, struct waiting_draft *ret)
{
	for (uint64_t after = 0; node_next_waiting_draft(n, after, ret); after = ret->number)
		if (inode_equal(ret->inode, file))
			return true;
	return false;
}

/* A checkpoint or a purge may have dropped the file's names.  The user still needs a path. */
static void find_path(struct host *h, struct edit *edit)
{
	const struct waiting_draft *draft = &edit->draft;
	char *path = edit->path;

	if (!last_path_find(h, draft->inode, path)) {
		if (!draft->copy_name[0] || !last_path_find(h, draft->copy_dir, path))
			path[0] = 0;
		const size_t len = strlen(path);

		(void)snprintf(path + len, sizeof(edit->path) - len, "/%s",
			       draft->copy_name[0] ? draft->copy_name : "(unknown)");
	}
	if (path[0] == '/')
		memmove(path, path + 1, strlen(path));
}

/* Advance to the next edit, starting from zeros.  Return false at the end. */
static bool next_edit(struct host *h, struct edit *edit)
{
	host_lock(h);
	const bool found = node_next_waiting_draft(host_node(h), edit->draft.number, &edit->draft);

	if (found)
		find_path(h, edit);
	host_unlock(h);
	return found;
}

json_t *waiting_edits_json(struct host *h)
{
	struct edit edit = {0};

	if (!next_edit(h, &edit))
		return NULL;
	json_t *object = json_pack("{s:b}", "removed", edit.draft.is_removed);

	tell_put(object, "path", edit.path);
	return object;
}

static bool try_discard(void *discarding)
{
	struct discarding *d = discarding;

	d->result = host_step(d->host, &d->event);
	return d->result != ERR_AGAIN;
}

static enum err discard(struct host *h, const char *path)
{
	const struct eventcount_limits limits = {.timeout_ms = ATTEMPT_MS, .rest_ms = REST_MS};
	struct edit edit = {0};
	enum err outcome = ERR_NOENT;

	while (next_edit(h, &edit)) {
		struct discarding d = {
			h, {.kind = EV_DISCARD_DRAFT, .draft = edit.draft.number}, ERR_AGAIN};

		if (strcmp(edit.path, path) != 0)
			continue;
		(void)host_wait(h, limits, try_discard, &d);
		if (d.result && d.result != ERR_NOENT && d.result != ERR_EXIST)
			return d.result;
		if (outcome && d.result != ERR_NOENT)
			outcome = d.result;
	}
	return outcome ? outcome : host_fsync(h);
}

static const char *reason_of(enum err e)
{
	if (e == ERR_NOENT)
		return "no such edit waits on this computer. Give the path as peerfs status shows "
		       "it";
	if (e == ERR_EXIST)
		return "the file still exists. Remove it first";
	if (e == ERR_BUSY)
		return "a program has the file open. Close it first";
	return err_text(e);
}

/* Discard the waiting edits of the removed files that had a path, which is relative to the top of
 * the folder.  It fails if there is none, or if such a file is open. */
static enum exits on_discard_edit(struct asked *a)
{
	const enum err e = discard(a->folder->host, a->path);

	if (!e)
		return EXIT_DONE;
	return folders_failed(&a->say, e == ERR_EXIST || e == ERR_BUSY ? EXIT_REFUSED : exits_of(e),
			      "cannot discard the edit of %s: %s", a->path, reason_of(e));
}

const struct method waiting_edits_methods[] = {
	{"discard_edit", BY_NAME | WITH_PATH | AT_ONCE, on_discard_edit, MAY_DESTROY},
	{0},
};
