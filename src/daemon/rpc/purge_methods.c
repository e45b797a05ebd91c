// SPDX-License-Identifier: MIT
/* purge_methods.c - see purge_methods.h.  replica/node_purge.c has the design. */
#include "daemon/rpc/purge_methods.h"
#include "base/format.h"
#include "daemon/folders_impl.h"
#include "daemon/rpc/checkpoint_status.h"
#include "daemon/rpc/health.h"
#include "daemon/rpc/purge_status.h"
#include "daemon/rpc/recall.h"
#include "daemon/rpc/tell.h"
#include "folder/hosterase.h"
#include "replica/node_backfill.h"
#include "replica/node_checkpoint.h"
#include "replica/node_purge.h"
#include "replica/node_reach.h"
#include "replica/retention/purge_plan.h"
#include <inttypes.h>

#define LISTED_MAX 1000 /* files in an answer */
#define SETTLE_MS 5000
#define SAVE_MS 30000
#define CALL_MS 500
#define REST_MS 50
#define DIGEST_TEXT 17
#define DAY_MS INT64_C(86400000)
#define MARGIN_MS                                                                                  \
	INT64_C(3600000) /* so that a gc with history_days is still enough a little later */

struct job {
	struct folder *folder;
	const char *path; /* from the root of the folder */
	size_t mount_len; /* of the part before it */
	uint16_t tag;
	struct wr earlier;
	struct purge_plan *plan; /* NULL if no directory is or was above the path */
};

/* Identify a request by its path and by what is there now.  Call it under the folder lock. */
static uint16_t tag_of(struct node *n, const char *path)
{
	uint8_t key[INODE_ID_LEN];
	struct shown present;

	if (tell_walk(node_view(n), path, &present))
		present.id = (struct inode_id){0, 0};
	return (uint16_t)hash_xxh(bytes_text(path), hash_xxh(ids_key(key, present.id), 0));
}

/* An earlier request covers the path only if no history has been lost that could show later files.
 */
static bool was_asked(const struct job *job)
{
	struct host *h = job->folder->host;
	const int64_t complete_since_ms = hosthistory_start_ms(h);

	host_lock(h);
	const bool was = node_purge_was_asked(host_node(h), job->tag, complete_since_ms);

	host_unlock(h);
	return was;
}

static json_t *older_member_json(const struct checkpoint_member *m, bool has_dropped)
{
	char id[2 * sizeof(m->device.b) + 1];

	ids_hex(BYTES_OF(m->device.b), id);
	return json_pack("{s:s, s:s, s:b, s:b}", "name", m->name, "device", id, "dropped",
			 has_dropped, "too_old", m->blocker == BLOCKER_OLD_VERSION);
}

/*
 * Add the members that may have history from before this device's, which no plan can find.  If the
 * path is purged, a member that has finished is judged by what that purge has left in its files.
 */
static void add_older_history(struct host *h, bool is_purged, json_t *answer)
{
	const int64_t known_ms = hosthistory_start_ms(h), now_ms = host_wall_ms(h);
	json_t *members = json_array();
	struct checkpoint_member m;
	struct purge_status purge;

	host_lock(h);
	struct node *n = host_node(h);
	const int64_t start_ms = node_reach_own_start_ms(n, known_ms);

	node_purge_status(n, &purge);
	for (uint32_t cursor = 0; node_checkpoint_next_member(n, &cursor, &m);) {
		const bool has_finished =
			is_purged && !purge.is_requested && m.erased >= purge.number;

		if (!m.is_self && m.has_tree &&
		    node_reach_is_before(has_finished ? m.stored : m.history, start_ms, now_ms))
			(void)json_array_append_new(
				members,
				older_member_json(
					&m, !node_reach_is_before(m.history, start_ms, now_ms)));
	}
	host_unlock(h);
	const bool has_any = json_array_size(members) > 0;

	(void)json_object_set_new(answer, "older_history", members);
	(void)json_object_set_new(answer, "unknown_before_ms",
				  json_integer(has_any ? start_ms : 0));
	(void)json_object_set_new(
		answer, "history_days",
		json_integer(has_any ? MAX(now_ms - start_ms - MARGIN_MS, 0) / DAY_MS : 0));
}

/* Return true if the older history has been dropped everywhere since the path was purged.  Only
 * another purge overwrites it. */
static bool must_repeat(const json_t *answer)
{
	const json_t *members = json_object_get(answer, "older_history"), *member;
	size_t i;

	json_array_foreach(members, i, member)
	{
		if (!json_is_true(json_object_get(member, "dropped")))
			return false;
	}
	return json_array_size(members) > 0;
}

static enum err make_plan(struct job *job, bool finds_sharers)
{
	struct host *h = job->folder->host;
	struct node *n = host_node(h);
	struct purge_plan_config config = {.path = job->path, .finds_sharers = finds_sharers};

	host_lock(h);
	job->tag = tag_of(n, job->path);
	node_purge_put_lists(n, &job->earlier);
	config.earlier = wr_view(&job->earlier);
	config.now_t = node_purge_now(n);
	enum err e = recall_parent(node_view(n), job->path, &config.parent, &config.name);

	if (e == ERR_NOENT || e == ERR_NOTDIR)
		e = ERR_OK;
	else if (!e)
		e = job->earlier.bad ? fail(ERR_NOMEM)
				     : purge_plan_new(node_view(n), &config, &job->plan);
	while (job->plan && (e = node_purge_plan(n, job->plan)) == ERR_AGAIN)
		host_yield(h);
	host_unlock(h);
	return e;
}

/* The bounds of names follow the clock, so they are left out. */
static void digest_of(const struct purge_result *result, char ret[DIGEST_TEXT])
{
	uint64_t digest = 0;

	for (size_t k = 0; k < purge_list_count(result->list); k++) {
		const struct purge_entry e = purge_list_at(result->list, k);
		const uint64_t words[] = {e.inode.inc, e.inode.op, e.versions_t};

		digest = hash_xxh((struct bytes){(const uint8_t *)words, sizeof(words)}, digest);
	}
	(void)snprintf(ret, DIGEST_TEXT, "%016" PRIx64, digest);
}

/* ---- the answer ---- */

static void add_to(json_t *object, const char *key, uint64_t number)
{
	const uint64_t sum = (uint64_t)json_integer_value(json_object_get(object, key));
	const uint64_t total = sum + MIN(number, INT64_MAX - sum);

	(void)json_object_set_new(object, key, json_integer((json_int_t)total));
}

/* Programs that save by renaming give one path many inodes, which the user knows as one file. */
static void add_item(json_t *by_path, const struct purge_item *item)
{
	static const char *const states[] = {[PURGE_ITEM_MOVED] = "moved",
					     [PURGE_ITEM_PRESENT] = "present",
					     [PURGE_ITEM_DELETED] = "deleted"};
	json_t *file = json_object_get(by_path, item->path);

	if (!file && !item->versions && !item->names)
		return;
	if (!file) {
		file = json_object();
		tell_put(file, "path", item->path);
		if (json_object_set_new_nocheck(by_path, item->path, file))
			return;
	}
	if (!json_object_get(file, "state") || item->state == PURGE_ITEM_PRESENT) {
		tell_put(file, "type", tell_type(item->type));
		tell_put(file, "state", item->is_unlinked ? "unlinked" : states[item->state]);
	}
	add_to(file, "versions", item->versions);
	add_to(file, "bytes", item->bytes);
	add_to(file, "names", item->names);
}

static void add_files(json_t *plan, const struct purge_result *result)
{
	json_t *by_path = json_object(), *files = json_array(), *file;
	const char *path;

	for (uint32_t k = 0; k < result->item_count; k++)
		if (result->items[k].state != PURGE_ITEM_PRESENT)
			add_item(by_path, &result->items[k]);
	for (uint32_t k = 0; k < result->item_count; k++)
		if (result->items[k].state == PURGE_ITEM_PRESENT)
			add_item(by_path, &result->items[k]);
	json_object_foreach(by_path, path, file)
	{
		if (json_array_size(files) < LISTED_MAX)
			(void)json_array_append(files, file);
	}
	(void)json_object_set_new(plan, "files", files);
	add_to(plan, "file_count", json_object_size(by_path));
	json_decref(by_path);
}

static void add_kept_names(struct host *h, const struct purge_item *item, json_t *list)
{
	char name[NAME_BYTES_MAX + 1], path[PATHS_ENTRY_MAX];
	bool in_deleted_dir;

	host_lock(h);
	struct view *v = node_view(host_node(h));

	for (uint32_t k = 0; json_array_size(list) < LISTED_MAX &&
			     purge_plan_kept_name(v, item, k, name, &in_deleted_dir) &&
			     !view_path(v, item->entry.inode, path, sizeof(path));
	     k++) {
		json_t *o = json_pack("{s:b}", "in_deleted_directory", in_deleted_dir);

		tell_put(o, "path", path + (path[0] == '/'));
		tell_put(o, "name", name);
		(void)json_array_append_new(list, o);
	}
	host_unlock(h);
}

static json_t *sharers_json(const struct purge_result *result)
{
	json_t *list = json_array();

	for (uint32_t k = 0; k < result->sharer_count; k++) {
		const struct purge_sharer *sharer = &result->sharers[k];
		json_t *o = json_pack("{s:b}", "current", sharer->is_current);

		tell_put(o, "path", sharer->path ? sharer->path : "");
		(void)json_array_append_new(list, o);
	}
	return list;
}

static json_t *plan_json(struct host *h, const struct purge_result *result)
{
	json_t *kept = json_array();
	char digest[DIGEST_TEXT];
	bool exists = false;

	digest_of(result, digest);
	json_t *plan =
		json_pack("{s:i, s:i, s:o, s:b, s:b, s:s}", "versions", 0, "bytes", 0, "shared",
			  sharers_json(result), "shared_more", result->has_more_sharers,
			  "shared_unknown", result->is_sharing_unknown, "plan", digest);

	for (uint32_t k = 0; k < result->item_count; k++) {
		const struct purge_item *item = &result->items[k];

		add_to(plan, "versions", item->versions);
		add_to(plan, "bytes", item->bytes);
		exists |= item->state != PURGE_ITEM_DELETED;
		if (item->names && item->state != PURGE_ITEM_DELETED)
			add_kept_names(h, item, kept);
	}
	add_files(plan, result);
	(void)json_object_set_new(plan, "kept_names", kept);
	(void)json_object_set_new(plan, "exists", json_boolean(exists));
	return plan;
}

static void add_state(struct folder *f, json_t *answer)
{
	tell_put(answer, "folder", f->name);
	(void)json_object_set_new(answer, "purge", purge_status_json(f->host));
	(void)json_object_set_new(answer, "checkpoints", checkpoint_status_json(f->host));
}

/* ---- requests ---- */

static bool is_saved(void *host)
{
	struct purge_status status;

	host_lock(host);
	node_purge_status(host_node(host), &status);
	host_unlock(host);
	return status.is_saved;
}

static enum err start(const struct job *job, struct bytes list)
{
	const struct eventcount_limits limits = {.timeout_ms = SAVE_MS, .rest_ms = 1};
	struct host *h = job->folder->host;
	uint8_t room[PURGE_ENTRY_BYTES];
	struct wr nothing = {.at = room, .room = sizeof(room)};

	/* A purge needs an entry.  This one erases no history, but the members still overwrite. */
	purge_list_put(&nothing, &(struct purge_entry){INODE_ROOT, 0, 0});
	struct purge_request ask = {
		.what = PURGE_ASK, .list = list.len ? list : wr_view(&nothing), .tag = job->tag};
	const enum err e = host_step(h, &(struct event){.kind = EV_PURGE, .purge = &ask});

	if (e)
		return e;
	return host_wait(h, limits, is_saved, h) ? files_sync(host_files(h)) : ERR_NOSPC;
}

static enum exits check_folder(struct daemon *d, struct folder *f, const char *path,
			       struct folders_say *say)
{
	struct backfill_status backfill;

	if (health_require(f, say))
		return EXIT_FAILED;
	host_lock(f->host);
	const bool is_admin = node_role(host_node(f->host), &d->device.pub) == ROLE_ADMIN;
	node_backfill_status(host_node(f->host), &backfill);
	const bool is_loading =
		node_checkpoint_is_behind(host_node(f->host)) || backfill.is_fetching;

	host_unlock(f->host);
	if (!is_admin)
		return folders_failed(
			say, EXIT_REFUSED,
			"cannot purge %s: only an admin of \"%s\" may do that. To see "
			"who is one, run: peerfs devices",
			path, f->name);
	if (is_loading)
		return folders_failed(say, EXIT_FAILED,
				      "cannot purge %s: the history of \"%s\" is still arriving. "
				      "To see when it is complete, run: peerfs status %s",
				      path, f->name, f->name);
	return EXIT_DONE;
}

static enum exits explain(const char *path, enum err e, struct folders_say *say)
{
	if (e == ERR_TOOBIG)
		return folders_failed(say, EXIT_FAILED,
				      "cannot purge %s: at most %s files can be purged at a time. "
				      "Purge its subdirectories one after another.",
				      path, format_number(PURGE_ENTRIES_MAX).text);
	return folders_failed(say, exits_of(e), "cannot purge %s: %s", path, err_text(e));
}

static enum exits run_job(struct job *job, const struct purge_methods_request *request,
			  json_t **ret, struct folders_say *say)
{
	static const struct purge_result nothing;
	struct host *h = job->folder->host;
	char digest[DIGEST_TEXT];

	(void)host_settle(h, SETTLE_MS); /* what was just written must be a version */
	enum err e = make_plan(job, !request->expected);

	if (e)
		return explain(request->path, e, say);
	const struct purge_result *result = job->plan ? purge_plan_result(job->plan) : &nothing;

	digest_of(result, digest);
	if (request->expected && strcmp(request->expected, digest) != 0)
		return folders_failed(say, EXIT_FAILED,
				      "nothing was purged, because %s has changed meanwhile. Run "
				      "the command again.",
				      request->path);
	json_t *plan = plan_json(h, result);

	add_older_history(h, !result->has_news && was_asked(job), plan);
	const bool is_new = result->has_news || must_repeat(plan);

	(void)json_object_set_new(plan, "new", json_boolean(is_new));
	e = request->start && is_new ? start(job, result->list) : ERR_OK;
	if (e) {
		json_decref(plan);
		return explain(request->path, e, say);
	}
	*ret = plan;
	(void)json_object_set_new(*ret, "requested", json_boolean(was_asked(job)));
	(void)json_object_set_new(*ret, "mount", json_stringn(request->path, job->mount_len));
	tell_put(*ret, "path", request->path);
	add_state(job->folder, *ret);
	hosterase_retry(h);
	return EXIT_DONE;
}

enum exits purge_methods_run(struct daemon *d, const struct purge_methods_request *request,
			     json_t **ret, struct folders_say *say)
{
	struct job job = {0};

	job.folder = tell_folder_at(d, request->path, &job.path, say);
	if (!job.folder)
		return EXIT_NO_SUCH;
	job.mount_len = (size_t)(job.path - request->path);
	job.path += strspn(job.path, "/");
	enum exits x = check_folder(d, job.folder, request->path, say);

	if (!x)
		x = run_job(&job, request, ret, say);
	purge_plan_free(job.plan);
	wr_fini(&job.earlier);
	loop_put(d->loop, job.folder);
	return x;
}

static bool is_done(void *host)
{
	return purge_status_is_erased(host);
}

enum exits purge_methods_wait(struct daemon *d, const char *folder, json_t **ret,
			      struct folders_say *say)
{
	const struct eventcount_limits limits = {.timeout_ms = CALL_MS, .rest_ms = REST_MS};
	struct folder *f = loop_get(d->loop, folder);

	if (!f)
		return folders_none(d, folder, say);
	(void)host_wait(f->host, limits, is_done, f->host);
	const enum exits x = health_require(f, say);

	if (!x) {
		*ret = json_object();
		add_state(f, *ret);
		add_older_history(f->host, true, *ret);
	}
	loop_put(d->loop, f);
	return x;
}
