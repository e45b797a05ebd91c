// SPDX-License-Identifier: MIT
/*
 * restore_unreadable.c - the control method "restore_unreadable"
 *
 * It runs replica/plans/unreadable_plan.h for each file, and counts the outcomes.
 */
#include "base/cleanup.h"
#include "daemon/rpc/history/last_deletions.h"
#include "daemon/rpc/history/plan_runner.h"
#include "daemon/rpc/history/version_request.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/tell.h"
#include "folder/tour.h"
#include "replica/parts/repair/node_salvage.h"
#include "replica/plans/past_path.h"
#include "replica/plans/unreadable_plan.h"

struct job {
	const struct asked *asked;
	struct host *host;
	uint64_t counts[UNREADABLE_FAILED + 1]; /* of each outcome */
	uint64_t unfinished; /* of the restored files */
	bool has_author_failed;
	struct inode_id repository; /* the git directory of the first git object, or zeros */
	struct inode_id lost[LAST_DELETIONS_FILES_MAX]; /* the first of UNREADABLE_LOST */
	json_t *answer;
	enum err error;
	bool stop;
};

static uint64_t count_restored(const struct job *job)
{
	return job->counts[UNREADABLE_RESTORED_WITH_COPY] +
	       job->counts[UNREADABLE_RESTORED_WITH_MARK];
}

static NOINLINE void put_path(struct job *job, const char *key, struct inode_id id)
{
	char path[PATHS_ENTRY_MAX];

	host_lock(job->host);
	const enum err e = view_path(node_view(host_node(job->host)), id, path, sizeof(path));

	host_unlock(job->host);
	if (!e)
		tell_put(job->answer, key, path + 1);
}

/* Find the path of an entry, in the form of the request's path.  Returns false if it has none. */
static bool find_full_path(const struct asked *a, struct inode_id id, char ret[PATHS_ENTRY_MAX])
{
	struct host *h = a->folder->host;
	size_t len = (size_t)(a->rest - a->path);

	while (len && a->path[len - 1] == '/')
		len--;
	if (len >= PATHS_ENTRY_MAX)
		return false;
	memcpy(ret, a->path, len);
	host_lock(h);
	const enum err e = view_path(node_view(host_node(h)), id, ret + len, PATHS_ENTRY_MAX - len);

	host_unlock(h);
	return e == ERR_OK;
}

static NOINLINE void note_passed_over(struct job *job, const struct passed_over *fragment,
				      struct inode_id id)
{
	char path[PATHS_ENTRY_MAX];

	if (fragment->size && find_full_path(job->asked, id, path))
		version_request_add_passed_over(job->answer, path, fragment);
}

static void note_outcome(struct job *job, const struct unreadable_plan *plan, struct inode_id id)
{
	const bool is_first = job->counts[plan->outcome]++ == 0;

	job->has_author_failed |= plan->has_author_failed;
	job->unfinished += plan->is_unfinished;
	note_passed_over(job, &plan->passed_over, id);
	if (plan->outcome == UNREADABLE_AWAITS_KEEPER)
		tell_put(job->answer, "keeper", plan->keeper);
	if (plan->outcome == UNREADABLE_LOST &&
	    job->counts[UNREADABLE_LOST] <= ARRAY_LEN(job->lost))
		job->lost[job->counts[UNREADABLE_LOST] - 1] = id;
	if (plan->outcome == UNREADABLE_LOST && is_first)
		put_path(job, "first_failed", id);
	if (plan->outcome == UNREADABLE_GIT_OBJECT && is_first) {
		job->repository = plan->repository;
		put_path(job, "first_git_object", id);
		/* git objects get their own message, so any other file is the better example. */
		if (!job->counts[UNREADABLE_LOST])
			put_path(job, "first_failed", id);
	}
	job->error = plan->error;
	job->stop = plan->outcome == UNREADABLE_FAILED;
}

static void restore_file(struct job *job, struct inode_id id)
{
	struct unreadable_plan plan;

	unreadable_plan_begin(&plan, id);
	plan_runner_run(job->host, &plan.staged);
	note_outcome(job, &plan, id);
	unreadable_plan_fini(&plan);
}

static void on_entry(void *job, const struct tour_item *item)
{
	if (item->a.type == TYPE_FILE)
		restore_file(job, item->inode);
}

static void on_skipped(void *job, const char *path)
{
	(void)job, (void)path;
}

static enum err restore_path(struct job *job, const char *rest)
{
	struct tour_visitor visitor = {
		.arg = job, .entry = on_entry, .skipped = on_skipped, .stop = &job->stop};
	uint64_t skipped = 0;
	struct shown top;

	host_lock(job->host);
	enum err e = past_path_lookup(node_view(host_node(job->host)), rest, &top);

	host_unlock(job->host);
	if (e)
		return e;
	visitor.below = top.id;
	if (top.type == TYPE_FILE)
		restore_file(job, top.id);
	if (top.type == TYPE_DIR)
		e = tour(job->host, &visitor, &skipped);
	return e ? e : job->error;
}

/* Add the command that copies the last complete state of a git directory, if that state is here. */
static void add_git_command(struct asked *a, struct inode_id repository)
{
	auto_wr buffer = {0};
	char *command = (char *)wr_span(&buffer, 2 * (size_t)PATHS_ENTRY_MAX);

	if (!command)
		return;
	char *path = command + PATHS_ENTRY_MAX;

	command[0] = 0;
	if (!find_full_path(a, repository, path))
		return;
	if (!host_older_command(a->folder->host, repository, path, command, PATHS_ENTRY_MAX))
		return;
	tell_put(a->result, "git_directory", path);
	tell_put(a->result, "git_command", command);
}

/* Return the unreadable files at or below a path to their last readable version.  The answer counts
 * them as "restored", as "failed" if they have none, or as "waiting" for a keeper. */
static enum exits on_restore_unreadable(struct asked *a)
{
	struct job job = {.asked = a, .host = a->folder->host, .answer = json_object()};
	const enum err e = job.answer ? restore_path(&job, a->rest) : fail(ERR_NOMEM);

	tell_put(job.answer, "folder", a->folder->name);
	a->result = job.answer;
	a->changes_tree = true;
	if (e)
		return folders_failed(
			&a->say, count_restored(&job) ? EXIT_PARTLY : exits_of(e),
			"cannot restore all unreadable files in %s: %s", a->path,
			e == ERR_STALE ? "a file was changed meanwhile. Run the command again."
				       : err_text(e));
	const uint64_t *counts = job.counts;

	field_set_number(a->result, "conflicts", counts[UNREADABLE_RESTORED_WITH_COPY]);
	field_set_number(a->result, "awaited",
			 counts[UNREADABLE_RESTORED_WITH_MARK] + counts[UNREADABLE_COPY_REMOVED]);
	field_set_number(a->result, "git_objects", counts[UNREADABLE_GIT_OBJECT]);
	field_set_number(a->result, "removed_copies", counts[UNREADABLE_COPY_REMOVED]);
	field_set_number(a->result, "unchecked", counts[UNREADABLE_UNCHECKED]);
	if (job.unfinished)
		field_set_number(a->result, "unfinished", job.unfinished);
	field_set_flag(a->result, "author_failed", job.has_author_failed);
	host_lock(job.host);
	field_set_flag(a->result, "alone", node_salvage_is_alone(host_node(job.host)));
	host_unlock(job.host);
	if (!inode_none(job.repository))
		add_git_command(a, job.repository);
	last_deletions_add(a->d, a->folder, job.lost, counts[UNREADABLE_LOST], a->result);
	field_set_number(a->result, "restored", count_restored(&job));
	field_set_number(a->result, "failed",
			 counts[UNREADABLE_LOST] + counts[UNREADABLE_GIT_OBJECT]);
	field_set_number(a->result, "waiting", counts[UNREADABLE_AWAITS_KEEPER]);
	return EXIT_DONE;
}

const struct method restore_unreadable_methods[] = {
	{"restore_unreadable", BY_PATH | AFTER_SAVES, on_restore_unreadable, MAY_DESTROY},
	{0},
};
