// SPDX-License-Identifier: MIT
/*
 * resolve_method.c - the control methods "resolve", "resolve_whole" and "resolve_plan"
 *
 * The conflicts of each folder are listed once, however many paths a request has.  The plans of
 * replica/plans decide what happens to each one, and this file counts and describes their results.
 * The request succeeds if any conflict has ended, and the answer then lists those that have not.
 */
#include "base/cleanup.h"
#include "daemon/rpc/history/ended_rules.h"
#include "daemon/rpc/history/git_tips.h"
#include "daemon/rpc/history/plan_runner.h"
#include "daemon/rpc/history/resolve_reason.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/save_wait.h"
#include "daemon/rpc/tell.h"
#include "folder/hosthistory.h"
#include "replica/parts/fs/node_git.h"
#include "replica/plans/past_path.h"

#define PATH_BYTES (PATHS_MAX * 8)
#define LISTED_MAX 100 /* failures, and hidden results, in an answer */
#define PLAN_BYTES_MAX (64u << 10) /* of the paths of one plan in an answer */
#define REPAIR_WAIT ((struct eventcount_limits){.timeout_ms = 20000})
#define REPOSITORY "the git repository"

struct request {
	const char **paths; /* absolute; NULL once a path is done */
	uint32_t count;
	struct keep_option keep;
	bool is_recursive;
	bool is_whole; /* each path is a directory of which one side stays */
	bool is_repeated, is_dry_run, may_undo_later; /* see struct side_request */
	bool asks; /* without the user's consent, the client wants the plan and no error */
	bool runs_git; /* the client finishes the "repositories" of the answer */
	bool has_run_git; /* it has merged reftables, so a path may have no conflict left */
};

struct job { /* it is too large for the stack */
	struct asked *asked;
	struct request request;
	/* The present folder: */
	struct folder *folder;
	struct plan_context cx;
	struct conflict_set set;
	char path[PATH_BYTES]; /* of the present entry, as the user sees it */
	size_t mount_len; /* the part of path that is the mount point or the folder's name */
	struct folders_say reason;
	struct resolve_plan group_plan;
	struct side_plan side_plan;
	/* The answer: */
	uint64_t resolved, entries, failures;
	char last_name[NAME_BYTES_MAX + 1];
	enum exits exit; /* of the first failure */
	json_t *failed;
	json_t *hidden; /* results that an ignored entry hides on this device */
	json_t *dropped; /* tips of git refs */
	json_t *directories; /* of which one side was kept */
	json_t *plans; /* for the directories that were left unchanged */
	json_t *repositories; /* that the client finishes */
	json_t *ended_rules;
};

/* ---- the answer ---- */

static bool is_mounted(const struct job *job)
{
	return job->mount_len && job->path[0] == '/';
}

static void set_path_of_entry(struct job *job, const struct shown *entry)
{
	host_lock(job->folder->host);
	tell_path_of(plan_context_view(&job->cx), entry, job->path + job->mount_len,
		     PATH_BYTES - job->mount_len);
	host_unlock(job->folder->host);
}

/* Set job->path, and return it. */
static const char *path_of_inode(struct job *job, struct inode_id id)
{
	host_lock(job->folder->host);
	if (view_path(plan_context_view(&job->cx), id, job->path + job->mount_len,
		      PATH_BYTES - job->mount_len))
		job->path[job->mount_len] = 0;
	host_unlock(job->folder->host);
	return job->path;
}

static void set_last_name(struct job *job, struct bytes name)
{
	(void)snprintf(job->last_name, sizeof(job->last_name), "%.*s", (int)name.len,
		       (const char *)name.at);
}

/* Add job->reason to the answer. */
static void note_failure(struct job *job, const char *path, enum exits exit)
{
	const char *message = job->reason.text;

	if (!job->failures++)
		job->exit = folders_failed(&job->asked->say, exit, "cannot resolve %s: %s", path,
					   message);
	if (job->failures <= LISTED_MAX) {
		json_t *o = json_pack("{s:o, s:o}", "why", tell_text(message), "message",
				      tell_text(message));

		tell_put(o, "path", path);
		(void)json_array_append_new(job->failed, o);
	}
}

static void note_error(struct job *job, const char *path, enum err e)
{
	note_failure(job, path, resolve_reason_error(&job->reason, e));
}

static json_t *reftables_json(struct job *job, const struct git_conflict *repo)
{
	json_t *list = json_array();

	for (uint32_t k = 0; k < repo->reftable_count; k++) {
		const struct git_reftable *table = &repo->reftables[k];
		json_t *o = json_pack("{s:o, s:o, s:b}", "device", tell_text(table->device),
				      "winner", tell_text(table->winner), "keep", table->is_kept);

		tell_put(o, "path", path_of_inode(job, table->copy));
		tell_put(o, "gitdir", path_of_inode(job, table->gitdir));
		(void)json_array_append_new(list, o);
	}
	return list;
}

static void note_repository(struct job *job, const struct git_conflict *repo)
{
	if (!is_mounted(job)) /* git cannot check it without a mount. */
		return;
	json_t *o = json_object();

	if (repo->reftable_count)
		field_set(o, "reftables", reftables_json(job, repo));
	tell_put(o, "path", path_of_inode(job, repo->repo));
	(void)json_array_append_new(job->repositories, o);
}

static void note_if_hidden(struct job *job, const struct listed_conflict *c)
{
	struct shown result = c->entry;
	struct mount_why why;

	if (json_array_size(job->hidden) == LISTED_MAX)
		return;
	result.name_len = c->name.len;
	memcpy(result.name, c->name.bytes, c->name.len);
	set_path_of_entry(job, &result);
	if (folders_why(job->asked->d, job->folder, job->path + job->mount_len, &why))
		return;
	if (why.exists && why.entry.hides)
		(void)json_array_append_new(job->hidden, tell_text(job->path));
}

static json_t *answer_json(const struct job *job)
{
	json_t *o = json_pack("{s:I, s:I, s:I, s:O, s:O}", "resolved", (json_int_t)job->resolved,
			      "entries", (json_int_t)job->entries, "unresolved",
			      (json_int_t)job->failures, "failed", job->failed, "dropped",
			      job->dropped);

	tell_put(o, "file", job->last_name);
	if (json_array_size(job->directories))
		(void)json_object_set(o, "directories", job->directories);
	if (json_array_size(job->plans))
		(void)json_object_set(o, "plans", job->plans);
	if (json_array_size(job->hidden))
		(void)json_object_set(o, "hidden", job->hidden);
	if (json_array_size(job->ended_rules))
		(void)json_object_set(o, "ended_rules", job->ended_rules);
	if (job->request.runs_git)
		(void)json_object_set(o, "repositories", job->repositories);
	return o;
}

/* ---- one side of a directory ---- */

/* List the first entries that a plan would change. */
static json_t *planned_entries_json(const struct side_plan *plan)
{
	json_t *list = json_array();
	struct sides_item item;
	size_t bytes = 0;

	for (struct bytes path = bytes_text(""); side_plan_next_item(plan, &path, &item);) {
		if (item.is_same)
			continue;
		bytes += path.len + 64;
		if (bytes >= PLAN_BYTES_MAX)
			break;
		char *text = strndup((const char *)path.at + 1, path.len - 1);

		if (!text)
			break;
		json_t *o =
			json_pack("{s:s, s:b}", "action", item.wanted.type ? "restore" : "remove",
				  "later", item.is_later);

		tell_put(o, "path", text);
		free(text);
		(void)json_array_append_new(list, o);
	}
	return list;
}

static void note_side(struct job *job, const struct side_plan *plan)
{
	const char *path = path_of_inode(job, plan->request.dir);
	const bool is_only_planned = plan->outcome == SIDE_ONLY_PLANNED;
	enum side_absence absence = SIDE_NO_CONFLICTS;

	if (!is_only_planned)
		job->entries += plan->changed;
	if (plan->outcome == SIDE_KEPT) {
		json_t *o = json_pack("{s:I, s:o}", "changed", (json_int_t)plan->changed, "other",
				      tell_text(plan->other));

		tell_put(o, "path", path);
		(void)json_array_append_new(job->directories, o);
		job->resolved++;
		set_last_name(job, bytes_text("the directory"));
		return;
	}
	if (is_only_planned && (job->request.is_dry_run || job->request.asks)) {
		json_t *o =
			json_pack("{s:I, s:I, s:o}", "changed", (json_int_t)plan->changed, "later",
				  (json_int_t)plan->later, "entries", planned_entries_json(plan));

		tell_put(o, "path", path);
		(void)json_array_append_new(job->plans, o);
		return;
	}
	if (plan->outcome == SIDE_NO_SIDES) {
		host_lock(job->folder->host);
		absence = side_plan_explain(plan, plan_context_view(&job->cx), &job->set);
		host_unlock(job->folder->host);
	}
	note_failure(job, path, resolve_reason_side(&job->reason, plan, absence));
}

static void resolve_side(struct job *job, struct inode_id dir)
{
	const struct request *request = &job->request;
	struct side_plan *plan = &job->side_plan;
	struct host *h = job->folder->host;

	host_lock(h);
	conflict_set_take_unit(&job->set, plan_context_view(&job->cx), dir);
	host_unlock(h);
	side_plan_begin(plan, &(struct side_request){.dir = dir,
						     .keep = request->keep.text,
						     .is_repeated = request->is_repeated,
						     .is_dry_run = request->is_dry_run,
						     .may_undo_later = request->may_undo_later});
	plan_runner_run(h, &plan->staged);
	note_side(job, plan);
	side_plan_fini(plan);
}

static void resolve_whole(struct job *job, const char *path, const char *rest)
{
	struct shown dir;

	host_lock(job->folder->host);
	const enum err e = past_path_lookup(plan_context_view(&job->cx), rest, &dir);

	host_unlock(job->folder->host);
	if (e || dir.type != TYPE_DIR)
		note_error(job, path, e ? e : ERR_NOTDIR);
	else
		resolve_side(job, dir.id);
}

/* ---- groups ---- */

/* Return the member that has made a plan fail with ERR_BUSY, or the first if that is unknown. */
static uint32_t find_busy_member(const struct resolve_plan *plan)
{
	const struct conflict_group *g = &plan->group;

	for (uint32_t k = 0; k < g->count; k++)
		if (inode_equal(g->members[k].entry.id, plan->staged.actions.open_file))
			return k;
	/* The member that gets the base waits for its own writes to be stored. */
	return plan->choice.resolution == RESOLUTION_KEEP_BASE ? plan->choice.member : 0;
}

static void note_group(struct job *job, const struct resolve_plan *plan)
{
	const struct conflict_group *g = &plan->group;

	job->entries += plan->refilled;
	if (plan->error == ERR_BUSY)
		set_path_of_entry(job, &g->members[find_busy_member(plan)].entry);
	if (plan->refusal) {
		note_failure(job, job->path,
			     resolve_reason_group(&job->reason, plan, job->folder->name));
		return;
	}
	job->entries += g->count;
	if (g->listed.is_with_repo) { /* note_repositories() counts it. */
		set_last_name(job, bytes_text(REPOSITORY));
		return;
	}
	job->resolved++;
	set_last_name(job, plan_name_bytes(&g->listed.name));
	note_if_hidden(job, &g->listed);
}

static void resolve_group(struct job *job, struct conflict_range group)
{
	const struct resolve_request request = {.set = &job->set,
						.group = group,
						.keep = job->request.keep,
						.is_recursive = job->request.is_recursive,
						.is_mounted = is_mounted(job),
						.runs_git = job->request.runs_git};
	struct resolve_plan *plan = &job->group_plan;
	struct host *h = job->folder->host;

	host_lock(h);
	const bool has_work = resolve_plan_begin(plan, host_node(h), &request);

	host_unlock(h);
	if (has_work) {
		set_path_of_entry(job, &plan->group.members[0].entry);
		plan_runner_run(h, &plan->staged);
		note_group(job, plan);
	}
	resolve_plan_fini(plan);
}

static void note_repositories(struct job *job)
{
	for (struct git_conflict *repo = job->set.repos; repo; repo = repo->next) {
		if (repo->has_tips)
			git_tips_append_dropped(job->folder->host, repo, job->dropped);
		if (!repo->has_resolved || repo->has_failed)
			continue;
		job->resolved++;
		note_repository(job, repo);
	}
}

static void resolve_selected(struct job *job)
{
	struct conflict_range group;

	for (uint32_t k = 0; k < job->set.count; k++)
		if (conflict_set_needs_side(&job->set.at[k], job->request.keep))
			resolve_side(job, job->set.at[k].unit);
	for (uint64_t cursor = 0; conflict_set_next_group(&job->set, &cursor, &group);)
		resolve_group(job, group);
	note_repositories(job);
}

/* ---- selecting, and the repair of git repositories ---- */

static enum err load_set(struct job *job)
{
	host_lock(job->folder->host);
	const enum err e = conflict_set_load(&job->set, &job->cx);

	host_unlock(job->folder->host);
	return e;
}

/* Return true if path k is still to be done, and is in the present folder, which is that
 * of first. */
static bool is_in_folder(const struct job *job, uint32_t first, uint32_t k)
{
	const char *path = job->request.paths[k];

	if (!path || strncmp(path, job->path, job->mount_len) != 0)
		return false;
	return k == first || !path[job->mount_len] || path[job->mount_len] == '/';
}

/* Wait for the saves at a path of the present folder, and those of its conflict copies. */
static enum err await_saves(struct job *job, const char *path)
{
	const struct saves_query query = {.path = bytes_text(path + job->mount_len)};

	return save_wait_for(job->asked, job->folder, query) ? fail(ERR_CLOSED) : ERR_OK;
}

/* Load the conflicts after the saves that concern the paths from first on. */
static enum err load_set_after_saves(struct job *job, uint32_t first)
{
	enum err e = ERR_OK;

	for (uint32_t k = first; k < job->request.count && !e; k++)
		if (is_in_folder(job, first, k))
			e = await_saves(job, job->request.paths[k]);
	if (!e)
		e = load_set(job);
	if (e || !job->set.repos)
		return e;
	/* The plan for a repository reads HEAD, the index and the refs, wherever the path leads. */
	for (const struct git_conflict *repo = job->set.repos; repo && !e; repo = repo->next)
		e = await_saves(job, path_of_inode(job, repo->repo));
	conflict_set_fini(&job->set);
	job->set = (struct conflict_set){0};
	return e ? e : load_set(job);
}

static enum err select_in_set(struct job *job, const struct conflict_query *query, bool *ret_any)
{
	host_lock(job->folder->host);
	const enum err e = conflict_set_select(&job->set, &job->cx, query, ret_any);

	host_unlock(job->folder->host);
	return e;
}

struct repair {
	struct host *host;
	struct inode_id repo;
};

static bool is_repaired(void *arg)
{
	const struct repair *repair = arg;

	host_lock(repair->host);
	const bool is_queued = node_git_is_queued(host_node(repair->host), repair->repo);

	host_unlock(repair->host);
	return !is_queued;
}

/* Repair each repository of a list.  Returns ERR_TIMEDOUT if packed-refs cannot be downloaded. */
static enum err repair_all(struct host *h, struct bytes repos)
{
	for (struct rd list = rd_of(repos); rd_left(&list);) {
		struct repair repair = {.host = h};

		rd_copy(&list, &repair.repo, sizeof(repair.repo));
		const enum err e =
			host_step(h, &(struct event){.kind = EV_GIT, .git.repo = repair.repo});

		if (e)
			return e;
		if (!host_wait(h, REPAIR_WAIT, is_repaired, &repair))
			return fail(ERR_TIMEDOUT);
	}
	return ERR_OK;
}

/* List the conflicts again after a repair, with the same selection. */
static enum err reload_set(struct job *job)
{
	struct conflict_set old = job->set;

	job->set = (struct conflict_set){0};
	const enum err e = load_set(job);

	for (uint32_t k = 0; k < old.count && !e; k++) {
		if (!conflict_set_inherit(&job->set, &old.at[k]))
			continue;
		job->resolved++;
		note_repository(job, old.at[k].repo);
		set_last_name(job, bytes_text(REPOSITORY));
	}
	conflict_set_fini(&old);
	return e;
}

static enum err select_and_repair(struct job *job, const struct conflict_query *query,
				  bool *ret_any)
{
	auto_wr repos = {0};
	enum err e = select_in_set(job, query, ret_any);

	if (e)
		return e;
	host_lock(job->folder->host);
	conflict_set_list_repairs(&job->set, plan_context_view(&job->cx), query, &repos);
	host_unlock(job->folder->host);
	if (repos.bad)
		return fail(ERR_NOMEM);
	if (!repos.len)
		return ERR_OK;
	e = repair_all(job->folder->host, wr_view(&repos));
	if (e)
		return e;
	e = reload_set(job);
	if (e || *ret_any)
		return e;
	return select_in_set(job, query, ret_any); /* The repair may have found a hidden tip. */
}

static void select_path(struct job *job, const char *path, const char *rest)
{
	const struct conflict_query query = {rest, job->request.is_recursive, job->request.keep};
	bool any = false;
	const enum err e = select_and_repair(job, &query, &any);

	if (e == ERR_TIMEDOUT) {
		conflict_set_deselect_repos(&job->set);
		note_failure(job, path, resolve_reason_unrepaired(&job->reason));
	} else if (e) {
		note_error(job, path, e);
	} else if (!any && !job->request.has_run_git) {
		note_failure(job, path, resolve_reason_no_conflict(&job->reason));
	}
}

/* ---- the request ---- */

/* Select the paths from first on that are in the present folder, and mark them as done. */
static void select_paths(struct job *job, uint32_t first)
{
	const char **paths = job->request.paths;

	for (uint32_t k = first; k < job->request.count; k++) {
		if (!is_in_folder(job, first, k))
			continue;
		select_path(job, paths[k], paths[k] + job->mount_len);
		paths[k] = NULL;
	}
}

static void resolve_in_folder(struct job *job, uint32_t first)
{
	const char *path = job->request.paths[first], *rest;

	job->folder = tell_folder_at(job->asked->d, path, &rest, &job->reason);
	if (!job->folder) {
		note_failure(job, path, EXIT_NO_SUCH);
		return;
	}
	job->cx = hosthistory_context(job->folder->host);
	job->mount_len = (size_t)(rest - path);
	memcpy(job->path, path, job->mount_len);
	const enum err e = load_set_after_saves(job, first);
	struct wr rules = {0};

	ended_rules_begin(job->folder->host, &job->set, &rules);
	if (e) {
		note_error(job, path, e);
	} else if (job->request.is_whole) {
		resolve_whole(job, path, rest);
	} else {
		select_paths(job, first);
		resolve_selected(job);
	}
	ended_rules_finish(job->folder->host, &rules,
			   (struct bytes){(const uint8_t *)path, job->mount_len}, job->ended_rules);
	conflict_set_fini(&job->set);
	loop_put(job->asked->d->loop, job->folder);
}

static enum exits resolve(struct asked *a, const struct request *request)
{
	struct job *job = calloc(1, sizeof(*job));

	if (!job)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	json_t **const lists[] = {&job->failed,      &job->hidden, &job->dropped,
				  &job->directories, &job->plans,  &job->repositories,
				  &job->ended_rules};

	job->asked = a;
	job->request = *request;
	for (size_t k = 0; k < ARRAY_LEN(lists); k++)
		*lists[k] = json_array();
	for (uint32_t k = 0; k < request->count; k++)
		if (request->paths[k])
			resolve_in_folder(job, k);
	if (job->resolved || json_array_size(job->dropped) || json_array_size(job->plans))
		job->exit = EXIT_DONE;
	if (!job->exit)
		a->result = answer_json(job);
	for (size_t k = 0; k < ARRAY_LEN(lists); k++)
		json_decref(*lists[k]);
	const enum exits x = job->exit;

	free(job);
	return x;
}

static enum exits on_resolve(struct asked *a)
{
	const json_t *list = json_object_get(a->parameters, "paths");
	const size_t count = json_array_size(list);
	const bool is_whole = strcmp(a->method, "resolve") != 0;
	const char *keep = method_path(a, "keep");
	const char **paths = calloc(count + 1, sizeof(*paths));
	char **decoded = calloc(count + 1, sizeof(*decoded));
	struct request request = {.paths = paths,
				  .keep = keep_option_parse(keep ? keep : ""),
				  .is_recursive = field_flag(a->parameters, "all"),
				  .is_whole = is_whole,
				  .is_repeated = is_whole && field_flag(a->parameters, "again"),
				  .is_dry_run = strcmp(a->method, "resolve_plan") == 0,
				  .may_undo_later = field_flag(a->parameters, "yes"),
				  .asks = field_flag(a->parameters, "asks"),
				  .runs_git = field_flag(a->parameters, "runs_git"),
				  .has_run_git = field_flag(a->parameters, "has_run_git")};

	for (uint32_t k = 0; paths && decoded && k < count && k == request.count; k++) {
		paths[k] = method_path_of(json_array_get(list, k), "path", &decoded[k]);
		request.count += paths[k] != NULL;
	}
	const bool has_paths = count && request.count == count;
	const enum exits x = has_paths && keep ? resolve(a, &request)
					       : method_lacks(a, has_paths ? "keep" : "path");

	for (size_t k = 0; decoded && k < count; k++)
		free(decoded[k]);
	free(decoded);
	free(paths);
	a->changes_tree = true;
	return x;
}

const struct method resolve_methods[] = {
	{"resolve", OWN_WAIT, on_resolve, KEEPS_DATA},
	{"resolve_plan", OWN_WAIT, on_resolve, KEEPS_DATA},
	{"resolve_whole", OWN_WAIT, on_resolve, KEEPS_DATA},
	{0},
};
