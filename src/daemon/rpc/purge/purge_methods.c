// SPDX-License-Identifier: MIT
/*
 * purge_methods.c - the control method of peerfs purge
 *
 * History that has expired, or was dropped or thinned, stays in the unused bytes of the stores'
 * files.  No plan finds these remains, but every purge overwrites them.  A path without history is
 * therefore purged too, if a member may have remains.  The answer says so, because the path may
 * just as well be misspelled.
 */
#include "base/duration.h"
#include "base/format.h"
#include "daemon/rpc/checkpoint_status.h"
#include "daemon/rpc/health/health.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/purge/purge_digests.h"
#include "daemon/rpc/purge/purge_other_paths.h"
#include "daemon/rpc/purge/purge_personal.h"
#include "daemon/rpc/purge/purge_shares.h"
#include "daemon/rpc/purge/purge_status.h"
#include "daemon/rpc/save_wait.h"
#include "daemon/rpc/tell.h"
#include "folder/bucket/hostbucket.h"
#include "folder/hosthistory.h"
#include "folder/jobs/hosterase.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/floor/node_purge.h"
#include "replica/parts/gc/node_history_range.h"
#include "replica/parts/load/node_backfill.h"
#include "replica/parts/query/node_sides.h"
#include "replica/plans/past_path.h"
#include "replica/retention/purge_plan.h"
#include "replica/tree/view/thin.h"
#include "store/index_place.h"
#include <inttypes.h>

#define LISTED_MAX 1000 /* files in an answer */
#define SAVE_MS 30000
#define CALL_MS 500
#define REST_MS 50
#define DIGEST_TEXT 17
#define MARGIN_MS                                                                                  \
	INT64_C(3600000) /* so that a gc with history_days is still enough a little later */

struct purge_methods_request {
	const char *path;
	bool start; /* otherwise only say what would be erased */
	const char *expected; /* with start: the "plan" of an earlier answer, or NULL */
	const char *digests; /* "guests", "others" or NULL */
};

struct job {
	struct daemon *daemon;
	struct folder *folder;
	const char *path; /* from the root of the folder */
	size_t mount_len; /* of the part before it */
	uint16_t tag;
	int64_t complete_since_ms; /* history of the path that ended earlier may be missing here */
	bool is_for_remains; /* nothing was found at the path */
	struct wr earlier;
	struct purge_personal personal;
	struct purge_digests digests;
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

/* A request for the remains has its own tag, so that a repeated command still reports it as such.
 */
static uint16_t request_tag(const struct job *job, bool is_for_remains)
{
	return is_for_remains ? (uint16_t)~job->tag : job->tag;
}

/* An earlier request covers the path only if no history has been lost that could show later files.
 */
static bool was_asked(const struct job *job, bool is_for_remains)
{
	struct host *h = job->folder->host;

	host_lock(h);
	const bool was = node_purge_was_asked(host_node(h), request_tag(job, is_for_remains),
					      job->complete_since_ms);

	host_unlock(h);
	return was;
}

/* Return true if the path was purged, but too early for the request to cover it. */
static bool was_asked_earlier(const struct job *job)
{
	struct job ever = *job;

	ever.complete_since_ms = INT64_MIN;
	return was_asked(&ever, false) && !was_asked(job, false);
}

/* Return the time before which thinning may have removed versions of a plan's files, or 0. */
static int64_t thinned_before_ms(struct host *h, const struct purge_result *result)
{
	struct thin_state thinning;

	host_lock(h);
	const bool has_thinned =
		thin_get_state(node_view(host_node(h)), &thinning) && thinning.horizon_ms;

	host_unlock(h);
	for (uint32_t k = 0; has_thinned && k < result->item_count; k++)
		if (result->items[k].type == TYPE_FILE &&
		    result->items[k].entry.versions_t < thinning.horizon_t)
			return thinning.horizon_ms - THIN_HOURLY_AFTER_MS + 1;
	return 0;
}

/* Return true if a member's files may have history of the path that is missing here.  The files
 * never expire, so only the start of their range counts. */
static bool may_have_remains(const struct job *job)
{
	struct host *h = job->folder->host;
	struct checkpoint_member m;
	bool may = false;

	host_lock(h);
	struct node *n = host_node(h);
	const int64_t start_ms = node_history_range_own_start_ms(n, job->complete_since_ms);

	for (uint32_t cursor = 0; node_checkpoint_next_member(n, &cursor, &m);)
		may |= m.has_tree && m.stored.start_ms < start_ms;
	host_unlock(h);
	return may;
}

static json_t *older_member_json(const struct checkpoint_member *m, bool has_dropped)
{
	char id[2 * sizeof(m->device.b) + 1];

	ids_hex(BYTES_OF(m->device.b), id);
	return json_pack("{s:s, s:s, s:b, s:b, s:b}", "name", m->name, "device", id, "self",
			 m->is_self, "dropped", has_dropped, "too_old",
			 m->blocker == BLOCKER_OLD_VERSION);
}

enum stage {
	STAGE_NOT_PURGED,
	STAGE_PURGED, /* a request covers the path */
	STAGE_REMAINS_PURGED, /* the same, but it had found nothing there */
	STAGE_REMAINS_AWAITED /* the same, and the command is waiting for it */
};

/*
 * Return the range by which a member is judged, or NULL if it does not count.  Once the member has
 * finished, that is the history which the purge has left in its files.
 *
 * This device counts only after a purge of the remains: a gc may have dropped the name of a file
 * and had to keep its versions.  A gc also states a start that is slightly too early, which must
 * not fail the command that is waiting.
 */
static const struct history_range *range_of(struct node *n, const struct checkpoint_member *m,
					    enum stage stage)
{
	struct purge_status purge;

	node_purge_status(n, &purge);
	const bool has_finished = stage != STAGE_NOT_PURGED && !purge.is_requested &&
				  (m->is_self ? node_purge_erased(n) : m->erased) >= purge.number;

	if (!m->is_self)
		return has_finished ? &m->stored : &m->history;
	if (!has_finished || stage == STAGE_PURGED)
		return NULL;
	return stage == STAGE_REMAINS_AWAITED ? &m->history : &m->stored;
}

/* Add the members that may have history from before this device's, which no plan can find. */
static void add_older_history(struct host *h, enum stage stage, json_t *answer)
{
	const int64_t known_ms = hosthistory_start_ms(h), now_ms = host_wall_ms(h);
	json_t *members = json_array();
	struct checkpoint_member m;

	host_lock(h);
	struct node *n = host_node(h);
	const int64_t start_ms = node_history_range_own_start_ms(n, known_ms);

	for (uint32_t cursor = 0; node_checkpoint_next_member(n, &cursor, &m);) {
		const struct history_range *range = range_of(n, &m, stage);

		if (m.has_tree && range && node_history_range_is_before(*range, start_ms, now_ms))
			(void)json_array_append_new(
				members,
				older_member_json(&m, !node_history_range_is_before(
							      m.history, start_ms, now_ms)));
	}
	host_unlock(h);
	const bool has_any = json_array_size(members) > 0;

	field_set(answer, "older_history", members);
	field_set_flag(answer, "keeps_history", host_policy(h).keep_ms != 1);
	field_set_signed(answer, "unknown_before_ms", has_any ? start_ms : 0);
	field_set_signed(answer, "history_days",
			 has_any ? MAX(now_ms - start_ms - MARGIN_MS, 0) / DAY_MS : 0);
}

/* Return true if the older history has been dropped everywhere since the path was purged.  Only
 * another purge overwrites it. */
static bool must_repeat(const json_t *answer)
{
	const json_t *members = json_object_get(answer, "older_history"), *member;
	size_t i;

	json_array_foreach(members, i, member)
	{
		if (!field_flag(member, "dropped"))
			return false;
	}
	return json_array_size(members) > 0;
}

static enum err on_version(void *arg, struct inode_id file, const struct head *version)
{
	struct job *job = arg;

	return purge_digests_add(&job->digests, file, version);
}

static enum err make_plan(struct job *job, const struct purge_methods_request *request)
{
	struct host *h = job->folder->host;
	struct purge_plan_config config = {.path = job->path,
					   .listing = bytes_text(SIDES_FILE),
					   .finds_sharers = !request->expected,
					   .on_version = request->digests ? on_version : nullptr,
					   .arg = job};

	host_lock(h);
	struct node *n = host_node(h);

	job->tag = tag_of(n, job->path);
	node_purge_put_lists(n, &job->earlier);
	config.earlier = wr_view(&job->earlier);
	config.now_t = node_purge_now(n);
	enum err e = past_path_parent(node_view(n), job->path, &config.parent, &config.name);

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
static void digest_of(const struct purge_result *result, const struct job *job,
		      char ret[DIGEST_TEXT])
{
	uint64_t digest = job->personal.digest + job->is_for_remains;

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

	field_set_number(object, key, total);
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
	field_set(plan, "files", files);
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
	bool exists = false;

	json_t *plan = json_pack("{s:i, s:i, s:o, s:b, s:b}", "versions", 0, "bytes", 0, "shared",
				 sharers_json(result), "shared_more", result->has_more_sharers,
				 "shared_unknown", result->is_sharing_unknown);

	for (uint32_t k = 0; k < result->item_count; k++) {
		const struct purge_item *item = &result->items[k];

		add_to(plan, "versions", item->versions);
		add_to(plan, "bytes", item->bytes);
		exists |= item->state != PURGE_ITEM_DELETED;
		if (item->names && item->state != PURGE_ITEM_DELETED)
			add_kept_names(h, item, kept);
	}
	add_files(plan, result);
	field_set(plan, "kept_names", kept);
	field_set_flag(plan, "exists", exists);
	return plan;
}

static void add_state(struct folder *f, json_t *answer)
{
	char dir[PATHS_MAX];

	if (index_place_get(f->store, dir) &&
	    !index_place_file(f->store, &(struct aside_path){0}) &&
	    (!aside_has(dir, ".") || index_place_has_files(dir)))
		tell_put(answer, "stale_index", dir);
	tell_put(answer, "folder", f->name);
	field_set(answer, "purge", purge_status_json(f->host));
	field_set(answer, "checkpoints", checkpoint_status_json(f->host));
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

/* Run a request, and wait until it is on disk. */
static enum err submit(struct host *h, struct purge_request *request)
{
	const struct eventcount_limits limits = {.timeout_ms = SAVE_MS, .rest_ms = 1};
	const enum err e = host_step(h, &(struct event){.kind = EV_PURGE, .purge = request});

	if (e)
		return e;
	return host_wait(h, limits, is_saved, h) ? files_sync(host_files(h)) : ERR_NOSPC;
}

static enum err start(const struct job *job, struct bytes list)
{
	struct host *h = job->folder->host;
	uint8_t room[PURGE_ENTRY_BYTES];
	struct wr nothing = {.at = room, .room = sizeof(room)};

	/* A purge needs an entry.  This one erases no history, but the members still overwrite. */
	purge_list_put(&nothing, &(struct purge_entry){INODE_ROOT, 0, 0});
	struct purge_request ask = {.what = PURGE_ASK,
				    .list = list.len ? list : wr_view(&nothing),
				    .tag = request_tag(job, job->is_for_remains)};

	const enum err e =
		hostbucket_is_read_only(h) ? ERR_ROFS : purge_personal_remove(h, &job->personal);

	return e ? e : submit(h, &ask);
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

/* Decide what the request is for, and add that to the plan.  Returns true if it needs a purge. */
static bool decide(struct job *job, const struct purge_result *result, json_t *plan)
{
	struct host *h = job->folder->host;
	const int64_t start_ms = hosthistory_start_ms(h), thinned_ms = thinned_before_ms(h, result);

	job->complete_since_ms = MAX(start_ms, thinned_ms);
	if (result->has_news || job->personal.attributes.len) {
		add_older_history(h, STAGE_NOT_PURGED, plan);
		return true;
	}
	if (was_asked(job, false)) {
		add_older_history(h, STAGE_PURGED, plan);
		return must_repeat(plan);
	}
	const bool is_found = json_array_size(json_object_get(plan, "files")) > 0;

	if (!is_found && was_asked(job, true)) {
		job->is_for_remains = true;
		add_older_history(h, STAGE_REMAINS_PURGED, plan);
		return must_repeat(plan);
	}
	add_older_history(h, STAGE_NOT_PURGED, plan);
	job->is_for_remains = !is_found &&
			      !json_array_size(json_object_get(plan, "older_history")) &&
			      may_have_remains(job);
	return job->is_for_remains;
}

static enum exits refuse_unstored(const char *path, const struct unstored *save,
				  struct folders_say *say)
{
	return folders_failed(say, exits_of(save->error), "cannot purge %s: %s", path, save->text);
}

/*
 * Make versions of all writes at the path, also of those to open files.  A plan spares the current
 * version, so it would otherwise spare the one that those writes replace.
 */
static enum exits commit_writes(struct asked *a)
{
	const struct saves_query query = {.path = bytes_text(a->rest), .includes_open = true};
	struct folder *f = a->folder;

	/* A draft cannot be committed while the previous one is being ingested. */
	if (save_wait_for(a, f, query))
		return EXIT_FAILED;
	const enum err e = host_step(f->host, &(struct event){.kind = EV_CUT});

	if (save_wait_for(a, f, query))
		return EXIT_FAILED;
	if (health_require(f, &a->say))
		return EXIT_FAILED;
	if (a->unstored.error && save_wait_find(f, query, &a->unstored))
		return refuse_unstored(a->path, &a->unstored, &a->say);
	a->unstored.error = ERR_OK;
	return e ? explain(a->path, e, &a->say) : EXIT_DONE;
}

/* Find a pending save of a file that was moved out of a directory, which the wait does
 * not cover. */
static bool find_moved_save(struct folder *f, const struct purge_result *result,
			    struct unstored *ret)
{
	for (uint32_t k = 0; k < result->item_count; k++) {
		const struct purge_item *item = &result->items[k];

		if (item->type == TYPE_FILE && item->state == PURGE_ITEM_MOVED &&
		    save_wait_find(f, (struct saves_query){.inode = item->entry.inode}, ret))
			return true;
	}
	return false;
}

/* Call it before the start, which makes the versions unreadable. */
static void add_digests(const struct job *job, const char *whose, json_t *plan)
{
	const enum purge_digests_of choice =
		strcmp(whose, "others") == 0 ? PURGE_DIGESTS_OF_OTHERS : PURGE_DIGESTS_OF_GUESTS;

	if (choice == PURGE_DIGESTS_OF_GUESTS && !json_array_size(json_object_get(plan, "guests")))
		return;
	field_set(plan, "digests",
		  purge_digests_compute(&job->digests, job->daemon, job->folder, choice));
}

static enum exits run_job(struct job *job, const struct purge_methods_request *request,
			  json_t **ret, struct folders_say *say)
{
	static const struct purge_result nothing;
	struct host *h = job->folder->host;
	char digest[DIGEST_TEXT];
	struct unstored moved;
	enum err e = make_plan(job, request);

	if (e)
		return explain(request->path, e, say);
	const struct purge_result *result = job->plan ? purge_plan_result(job->plan) : &nothing;

	if (find_moved_save(job->folder, result, &moved))
		return refuse_unstored(request->path, &moved, say);
	json_t *plan = plan_json(h, result);

	purge_personal_describe(&job->personal, plan);
	const bool is_new = decide(job, result, plan);

	digest_of(result, job, digest);
	if (request->expected && strcmp(request->expected, digest) != 0) {
		json_decref(plan);
		return folders_failed(say, EXIT_FAILED,
				      "nothing was purged, because %s has changed meanwhile. Run "
				      "the command again.",
				      request->path);
	}
	purge_other_paths_add(h, result->list, wr_view(&job->earlier), plan);
	field_set(plan, "guests",
		  purge_shares_list(job->daemon, job->folder, job->path, result->list));
	if (request->digests && is_new)
		add_digests(job, request->digests, plan);
	tell_put(plan, "plan", digest);
	field_set_flag(plan, "new", is_new);
	field_set_flag(plan, "remains", job->is_for_remains);
	e = request->start && is_new ? start(job, result->list) : ERR_OK;
	if (e) {
		json_decref(plan);
		return explain(request->path, e, say);
	}
	*ret = plan;
	field_set_flag(*ret, "requested", was_asked(job, job->is_for_remains));
	field_set_flag(*ret, "requested_earlier", was_asked_earlier(job));
	field_set(*ret, "mount", json_stringn(request->path, job->mount_len));
	tell_put(*ret, "path", request->path);
	add_state(job->folder, *ret);
	hosterase_retry(h);
	return EXIT_DONE;
}

/* Let a writer who is no admin remove his own sealed copies.  No admin could open them. */
static enum exits remove_own_copies(struct asked *a, const struct job *job, bool is_confirmed)
{
	if (!is_confirmed)
		return folders_failed(
			&a->say, EXIT_REFUSED,
			"cannot purge %s: only an admin of \"%s\" may do that. To "
			"remove the sealed copies of your personal files there, add --yes.",
			a->path, a->folder->name);
	const enum err e = purge_personal_remove(a->folder->host, &job->personal);

	if (e)
		return explain(a->path, e, &a->say);
	return folders_failed(&a->say, EXIT_PARTLY,
			      "the sealed copies of your personal files at %s were removed. Their "
			      "encrypted bytes stay in the members' stores until an admin's next "
			      "purge. Only an admin of \"%s\" can purge anything else.",
			      a->path, a->folder->name);
}

static enum exits on_purge(struct asked *a)
{
	const struct purge_methods_request request = {a->path, field_flag(a->parameters, "start"),
						      method_text(a, "plan"),
						      method_text(a, "digests")};
	struct job job = {.daemon = a->d,
			  .folder = a->folder,
			  .path = a->rest + strspn(a->rest, "/"),
			  .mount_len = (size_t)(a->rest - a->path)};
	enum exits x = check_folder(a->d, job.folder, a->path, &a->say);
	const enum err e = !x || x == EXIT_REFUSED ? purge_personal_plan(a, &job.personal) : ERR_OK;

	if (!x && e)
		x = explain(a->path, e, &a->say);
	else if (x == EXIT_REFUSED && !e && job.personal.attributes.len)
		x = remove_own_copies(a, &job, request.start);
	if (!x)
		x = commit_writes(a);
	if (!x)
		x = run_job(&job, &request, &a->result, &a->say);
	purge_plan_free(job.plan);
	wr_fini(&job.earlier);
	purge_personal_fini(&job.personal);
	purge_digests_fini(&job.digests);
	return x;
}

static bool is_done(void *host)
{
	return purge_status_is_erased(host);
}

/* Wait for half a second, or until the last purge is complete, and describe its state.
 * is_for_remains is the key "remains" of the plan. */
static enum exits on_purge_wait(struct asked *a)
{
	const bool is_for_remains = field_flag(a->parameters, "remains");
	const struct eventcount_limits limits = {.timeout_ms = CALL_MS, .rest_ms = REST_MS};

	(void)host_wait(a->folder->host, limits, is_done, a->folder->host);
	const enum exits x = health_require(a->folder, &a->say);

	if (!x) {
		a->result = json_object();
		add_state(a->folder, a->result);
		add_older_history(a->folder->host,
				  is_for_remains ? STAGE_REMAINS_AWAITED : STAGE_PURGED, a->result);
	}
	return x;
}

static enum exits on_purge_allow(struct asked *a)
{
	const enum err e = submit(a->folder->host, &(struct purge_request){.what = PURGE_ALLOW});

	if (e)
		return folders_failed(&a->say, e == ERR_NOENT ? EXIT_FALSE : exits_of(e),
				      "cannot allow a purge in \"%s\": %s", a->folder->name,
				      e == ERR_NOENT ? "this computer delays none" : err_text(e));
	a->result = json_object();
	add_state(a->folder, a->result);
	return EXIT_DONE;
}

const struct method purge_methods[] = {
	{"purge", BY_PATH | AFTER_SAVES, on_purge, MAY_DESTROY},
	{"purge_allow", BY_NAME | AT_ONCE, on_purge_allow, MAY_DESTROY},
	{"purge_wait", BY_NAME | AT_ONCE, on_purge_wait, KEEPS_DATA},
	{0},
};
