// SPDX-License-Identifier: MIT
/*
 * last_readable.c - return unreadable files to their last readable version
 *
 * A file is unreadable if no reachable keeper has it, and an attempt to fetch it fails.  If a
 * keeper that is only away has it, it is reported and left alone.  Otherwise its earlier versions
 * are then tried, newest first, because a connected device may have a later one than this device.
 * No version is skipped that a keeper may have, because the keeper would then let it expire.
 *
 * replica/parts/fs/node_unread.c decides how the unreadable version is kept.
 */
#include "base/cleanup.h"
#include "codec/manifest.h"
#include "daemon/rpc/history/regain.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/tell.h"
#include "folder/tour.h"
#include "replica/parts/copies/verdict.h"
#include "replica/parts/fs/node_unread.h"
#include "replica/plans/readable_choice.h"
#include "replica/tree/query/gitdir.h"

struct job {
	struct host *host;
	uint64_t restored, kept, awaited, failed, waiting;
	uint64_t git_objects; /* among the failed files */
	uint64_t removed_copies, unchecked;
	bool has_author_failed; /* one that seems reachable has not supplied a file */
	struct inode_id repository; /* the git directory of the first failed object, or zeros */
	json_t *answer;
	enum err error;
	bool stop;
};

/* Return ERR_UNREACHABLE only if a version is really unavailable.  A fetch also fails without
 * space. */
static enum err classify(struct host *h, enum err e)
{
	struct node_keeping keeping;

	if (e != ERR_UNREACHABLE && e != ERR_NODATA)
		return e;
	host_lock(h);
	node_keeping(host_node(h), &keeping);
	const bool lacks_space = keeping.no_room && node_has_member_session(host_node(h));

	host_unlock(h);
	return lacks_space ? ERR_NOSPC : ERR_UNREACHABLE;
}

struct sources { /* struct verdict_sources, with names that outlast the lock; "" is none */
	bool has_author;
	char absent_keeper[MEMBER_NAME_MAX + 1], unasked_keeper[MEMBER_NAME_MAX + 1];
};

/* Restore the newest version that can be read.  If an absent keeper may have a newer one, set
 * from->absent_keeper and return ERR_UNREACHABLE. */
static enum err put_newest(struct host *h, const struct shown *file,
			   const struct past_versions *list, struct sources *from)
{
	enum err e = ERR_UNREACHABLE;

	for (uint32_t k = 0; k < list->count && e == ERR_UNREACHABLE; k++) {
		e = classify(h, regain_put(h, file, &list->at[k]));
		if (e == ERR_UNREACHABLE && from->unasked_keeper[0]) {
			memcpy(from->absent_keeper, from->unasked_keeper,
			       sizeof(from->absent_keeper));
			break;
		}
	}
	return e;
}

/* This and the next function need the lock. */
static struct sources name_sources(struct node *n, struct verdict_sources sources)
{
	struct sources found = {.has_author = sources.has_author};

	if (sources.absent_keeper)
		node_display_name(n, sources.absent_keeper, found.absent_keeper);
	if (sources.unasked_keeper)
		node_display_name(n, sources.unasked_keeper, found.unasked_keeper);
	return found;
}

static bool is_incomplete(struct node *n, const struct shown *file, struct dot *ret_version)
{
	struct view_attr attr;
	uint64_t local;

	if (node_is_written(n, file->file) || view_stat(node_view(n), file->id, &attr) ||
	    !attr.content.len)
		return false;
	const uint64_t size = manifest_size(attr.content);

	*ret_version = attr.version;
	return node_local_bytes(n, attr.content, &local) || local < size;
}

static NOINLINE void count_unreadable(struct job *job, struct inode_id id, bool is_git_object,
				      const char *absent_keeper)
{
	char path[PATHS_ENTRY_MAX];

	if (absent_keeper[0]) {
		job->waiting++;
		tell_put(job->answer, "keeper", absent_keeper);
		return;
	}
	host_lock(job->host);
	const enum err e = view_path(node_view(host_node(job->host)), id, path, sizeof(path));

	host_unlock(job->host);
	/* git objects get their own message, so any other file is the better example. */
	const bool is_first_other = !is_git_object && job->failed == job->git_objects;

	if (!e && (!job->failed || is_first_other))
		tell_put(job->answer, "first_failed", path + 1);
	if (!e && is_git_object && !job->git_objects)
		tell_put(job->answer, "first_git_object", path + 1);
	job->failed++;
	job->git_objects += is_git_object;
}

static enum err withdraw(struct host *h, const struct shown *copy)
{
	return host_step(h, &(struct event){.kind = EV_RESTORE,
					    .by_daemon = true,
					    .restore = {.dir = copy->at,
							.name = {copy->name, copy->name_len},
							.what.keeps_current = true}});
}

static void restore_file(struct job *job, struct inode_id id)
{
	struct host *h = job->host;
	struct past_versions list = {0};
	struct shown file;
	struct dot version = {0};

	host_lock(h);
	struct node *n = host_node(h);
	const bool is_absent =
		!view_find(node_view(n), id, &file) && is_incomplete(n, &file, &version);
	const enum unread_plan plan = is_absent ? node_unread_plan(n, &file) : UNREAD_SKIP;

	if (plan == UNREAD_SKIP) {
		host_unlock(h);
		return;
	}
	struct sources sources = name_sources(n, verdict_sources(n, file.file, version));
	enum err read_error;
	int64_t read_ms;
	const bool has_no_source =
		!sources.has_author || node_last_failure(n, id, &read_error, &read_ms);
	struct inode_id repository;
	const bool is_in_git =
		plan == UNREAD_REPORT && gitdir_enclosing(node_view(n), file.at, &repository);

	const struct plan_context cx = hosthistory_context(h);
	enum err e = readable_choice_list(&cx, id, &list);

	host_unlock(h);

	/* A file without earlier versions is not downloaded only to see whether that is possible.
	 */
	if (!e && (has_no_source || list.count))
		e = classify(h, regain_fetch(h, file.file, version));
	else
		job->unchecked++;
	job->has_author_failed |= e == ERR_UNREACHABLE && sources.has_author;
	if (e == ERR_UNREACHABLE && !sources.absent_keeper[0] && plan != UNREAD_REPORT) {
		e = plan == UNREAD_WITHDRAW ? withdraw(h, &file)
					    : put_newest(h, &file, &list, &sources);
		job->restored += !e && plan != UNREAD_WITHDRAW;
		job->removed_copies += !e && plan == UNREAD_WITHDRAW;
		job->kept += !e && plan == UNREAD_COPY;
		job->awaited += !e && plan != UNREAD_COPY;
	}
	if (!job->git_objects)
		job->repository = is_in_git ? repository : (struct inode_id){0, 0};
	if (e == ERR_UNREACHABLE)
		count_unreadable(job, id, plan == UNREAD_REPORT, sources.absent_keeper);
	job->error = e == ERR_UNREACHABLE ? ERR_OK : e;
	job->stop = job->error != ERR_OK;
	past_versions_fini(&list);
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
	struct shown top = {.id = INODE_ROOT, .type = TYPE_DIR};
	struct tour_visitor visitor = {
		.arg = job, .entry = on_entry, .skipped = on_skipped, .stop = &job->stop};
	uint64_t skipped = 0;
	enum err e = ERR_OK;

	host_lock(job->host);
	for (struct bytes part = past_path_component(&rest); part.len && !e;
	     part = past_path_component(&rest))
		e = view_lookup(node_view(host_node(job->host)), top.id, part, &top);
	host_unlock(job->host);
	visitor.below = top.id;
	if (!e && top.type == TYPE_FILE)
		restore_file(job, top.id);
	if (!e && top.type == TYPE_DIR)
		e = tour(job->host, &visitor, &skipped);
	return e ? e : job->error;
}

/* Add the command that copies the last complete state of a git directory, if that state is here. */
static void add_git_command(struct asked *a, struct inode_id repository)
{
	struct host *h = a->folder->host;
	size_t len = (size_t)(a->rest - a->path);
	auto_wr buffer = {0};
	char *command = (char *)wr_span(&buffer, len + 2 * (size_t)PATHS_ENTRY_MAX);

	if (!command)
		return;
	char *path = command + PATHS_ENTRY_MAX;

	command[0] = 0;
	while (len && a->path[len - 1] == '/')
		len--;
	memcpy(path, a->path, len);
	host_lock(h);
	const enum err e =
		view_path(node_view(host_node(h)), repository, path + len, PATHS_ENTRY_MAX);

	host_unlock(h);
	if (e || !host_older_command(h, repository, path, command, PATHS_ENTRY_MAX))
		return;
	tell_put(a->result, "git_directory", path);
	tell_put(a->result, "git_command", command);
}

/* Return the unreadable files at or below a path to their last readable version.  The answer counts
 * them as "restored", as "failed" if they have none, or as "waiting" for a keeper. */
static enum exits on_restore_unreadable(struct asked *a)
{
	struct job job = {.host = a->folder->host, .answer = json_object()};
	const enum err e = job.answer ? restore_path(&job, a->rest) : fail(ERR_NOMEM);

	tell_put(job.answer, "folder", a->folder->name);
	a->result = job.answer;
	a->changes_tree = true;
	if (e)
		return folders_failed(&a->say, job.restored ? EXIT_PARTLY : exits_of(e),
				      "cannot restore all unreadable files in %s: %s", a->path,
				      err_text(e));
	field_set_number(a->result, "conflicts", job.kept);
	field_set_number(a->result, "awaited", job.awaited);
	field_set_number(a->result, "git_objects", job.git_objects);
	field_set_number(a->result, "removed_copies", job.removed_copies);
	field_set_number(a->result, "unchecked", job.unchecked);
	field_set_flag(a->result, "author_failed", job.has_author_failed);
	if (job.git_objects && !inode_none(job.repository))
		add_git_command(a, job.repository);
	(void)json_object_update_new(a->result, json_pack("{s:I, s:I, s:I}", "restored",
							  (json_int_t)job.restored, "failed",
							  (json_int_t)job.failed, "waiting",
							  (json_int_t)job.waiting));
	return EXIT_DONE;
}

const struct method restore_unreadable_methods[] = {
	{"restore_unreadable", BY_PATH, on_restore_unreadable, MAY_DESTROY},
	{0},
};
