// SPDX-License-Identifier: MIT
/* health.c - the conditions that stop a whole folder, as JSON for status and why */
#include "daemon/rpc/health/health.h"
#include "base/cleanup.h"
#include "base/text.h"
#include "daemon/folders_impl.h"
#include "daemon/rpc/bucket/bucket_methods.h"
#include "daemon/rpc/health/waiting_edits.h"
#include "daemon/rpc/last_path.h"
#include "daemon/rpc/tell.h"
#include "folder/jobs/hosterase.h"
#include "os/field.h"
#include "os/watchers.h"
#include "replica/parts/accept/node_accept.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/floor/node_purge.h"
#include "replica/parts/gc/node_late.h"
#include "replica/parts/keeping/node_evict.h"
#include "replica/parts/query/node_open_files.h"
#include "store/aside.h"
#include "store/dropped.h"

#define DROPPED_PATHS_MAX 10 /* that status names */

static void put_error(json_t *object, const char *key, enum err e)
{
	if (e)
		tell_put(object, key, err_text(e));
}

static json_t *stop_json(const struct host_health *health)
{
	static const char *const causes[] = {
		[HOST_STOP_DISK] = "disk",     [HOST_STOP_UNREADABLE] = "disk",
		[HOST_STOP_GONE] = "disk",     [HOST_STOP_MISSING] = "disk",
		[HOST_STOP_REPLACED] = "disk", [HOST_STOP_INDEX] = "index",
		[HOST_STOP_MEMORY] = "memory"};
	char text[HOST_STOP_TEXT];

	hosthealth_describe_stop(health->stop, health->stop_error, text);
	json_t *stop = json_pack("{s:s, s:s}", "why", causes[health->stop], "text", text);

	if (health->stop == HOST_STOP_MISSING)
		field_set_text(stop, "store", "missing");
	if (health->stop == HOST_STOP_REPLACED)
		field_set_text(stop, "store", "replaced");
	return stop;
}

static bool purge_waits_for_writes(struct host *host, enum hosterase_stage stage)
{
	const struct hosterase_status files = hosterase_status(host);

	return node_purge_files_due(host_node(host)) && files.stage == stage &&
	       files.error == ERR_BUSY;
}

struct open_list {
	json_t *files;
	bool has_more;
};

/* Append the files of one store that a program must close.  Call it under that store's lock. */
static void list_open_files(struct host *host, struct blocker_query query, bool is_ignored,
			    struct open_list *list)
{
	static const char *const reasons[] = {[BLOCKER_REMOVED] = "removed",
					      [BLOCKER_REPLACED] = "replaced",
					      [BLOCKER_PURGED] = "purged",
					      [BLOCKER_WRITES] = "writes"};
	const size_t room = BLOCKERS_MAX - json_array_size(list->files);
	char path[PATHS_ENTRY_MAX];
	struct blocker_list blockers;

	node_open_files_list(host_node(host), query, &blockers);
	list->has_more |= blockers.has_more || blockers.count > room;
	for (uint32_t k = 0; k < MIN(blockers.count, room); k++) {
		const struct inode_id id = blockers.files[k].inode;
		json_t *file = json_pack("{s:s}", "why", reasons[blockers.files[k].reason]);

		if (is_ignored ? last_path_find_ignored(host, id, path)
			       : last_path_find(host, id, path))
			tell_put(file, "path", path + (path[0] == '/'));
		(void)json_array_append_new(list->files, file);
	}
}

static void list_ignored_files(struct host *ignored, void *list)
{
	host_lock(ignored);
	list_open_files(ignored, (struct blocker_query){.data_log = true}, true, list);
	host_unlock(ignored);
}

/* Add the open files that delay a checkpoint or a purge.  It is normal that a file holds back the
 * acknowledgement for a moment, so that counts only if it lasts or if a user waits. */
static void add_open_files(struct host *host, bool has_lasted, json_t *object)
{
	struct open_list list = {.files = json_array()};

	host_lock(host);
	field_set_flag(object, "late_changes", node_late_is_catching_up(host_node(host)));
	const bool is_awaited = node_open_files_are_awaited(host_node(host));
	const bool waits_for_ignored = purge_waits_for_writes(host, HOSTERASE_IGNORED);
	const struct blocker_query query = {
		.acknowledgement = has_lasted || is_awaited,
		.data_log = purge_waits_for_writes(host, HOSTERASE_DATA_LOG)};

	list_open_files(host, query, false, &list);
	host_unlock(host);
	if (waits_for_ignored)
		hosterase_visit_ignored(host, list_ignored_files, &list);
	if (json_array_size(list.files))
		field_set(object, "open_files",
			  json_pack("{s:b, s:b, s:O}", "awaited", is_awaited, "more", list.has_more,
				    "files", list.files));
	json_decref(list.files);
}

static void add_dropped(const char *store, json_t *object)
{
	auto_free char *lines = dropped_read(store);
	struct aside_path list;
	struct bytes line;
	uint64_t count = 0;

	if (!lines)
		return;
	json_t *dropped = json_object(), *paths = json_array();

	for (struct bytes rest = bytes_text(lines); text_next_line(&rest, &line); count++) {
		char path[PATHS_ENTRY_MAX];

		if (count >= DROPPED_PATHS_MAX)
			continue;
		json_t *file = json_object();

		(void)snprintf(path, sizeof(path), "%.*s", (int)line.len, (const char *)line.at);
		tell_put(file, "path", path);
		(void)json_array_append_new(paths, file);
	}
	field_set_number(dropped, "count", count);
	field_set(dropped, "paths", paths);
	tell_put(dropped, "list", aside_join(&list, store, DROPPED_FILE));
	field_set(object, "dropped", dropped);
}

static void add_store(struct host *host, json_t *object)
{
	const struct host_health health = host_health(host);
	const enum aside_state damage = aside_state(host_store(host));

	if (health.stop)
		field_set(object, "stopped", stop_json(&health));
	if (health.disk_full) /* another program may have filled it while the folder was idle */
		watchers_signal();
	field_set_flag(object, "disk_full", health.disk_full);
	field_set_flag(object, "store_damaged", damage != ASIDE_INTACT);
	field_set_flag(object, "repair_incomplete", damage == ASIDE_INCOMPLETE);
	put_error(object, "ignored_error", health.private_error);
	put_error(object, "index_error", health.index_error);
	put_error(object, "seal_error",
		  health.seal_error == ERR_AGAIN ? ERR_OK : health.seal_error);
	field_set_flag(object, "seal_waiting", health.seal_error == ERR_AGAIN);
	json_t *edit = health.seal_error == ERR_AGAIN ? waiting_edits_json(host) : NULL;

	if (edit)
		field_set(object, "waiting_edit", edit);
	add_open_files(host, health.withholds, object);
	add_dropped(host_store(host), object);
	field_set_flag(object, "logs_to_journal", report_uses_journal());
}

static void add_policy(struct host *host, json_t *object)
{
	const struct host_policy policy = host_policy(host);
	struct files_space space;
	bool limited = false;

	for (size_t i = 0; i < RATELIMIT_CLASSES; i++)
		limited |= policy.up[i] || policy.down[i];
	field_set_flag(object, "paused", policy.paused);
	field_set_flag(object, "rate_limited", limited);
	field_set_number(object, "cache_size", policy.cache_size);
	field_set_flag(object, "cache_full",
		       policy.cache_size && !host_space(host, &space) &&
			       space.pack_bytes > policy.cache_size);
}

void health_add(struct daemon *d, struct folder *f, json_t *object)
{
	add_store(f->host, object);
	add_policy(f->host, object);
	bucket_methods_add_facts(f->host, object);
	host_lock(f->host);
	struct node *n = host_node(f->host);
	const bool read_only = node_role(n, &d->device.pub) >= ROLE_WRITER && !node_may_write(n);
	const bool is_new = !node_knows(n, &d->device.pub);
	const bool missing_key = node_lacks_key(n);
	const bool key_exposed = node_is_member(n) && node_key_exposed(n);
	const bool keyless = !node_roster_has_keys(n);
	const bool undecided = node_is_undecided(n, NULL);
	const bool is_verifying = node_evict_is_waiting(n);

	host_unlock(f->host);
	field_set_flag(object, "joining", is_new && host_joining(f->host, (uint8_t[32]){0}));
	field_set_flag(object, "read_only", read_only);
	field_set_flag(object, "missing_key", missing_key);
	field_set_flag(object, "key_exposed", key_exposed);
	field_set_flag(object, "keyless", keyless);
	field_set_flag(object, "undecided", undecided);
	field_set_flag(object, "eviction_verifying", is_verifying);
}

json_t *health_json(struct daemon *d, struct folder *f)
{
	static const char *const keys[] = {
		"name",           "store",        "role",   "revoked",           "retired",
		"duplicate_keys", "ignore_error", "slowed", "freshness_unknown", "mount",
		"connected",      "until_ms",     "access", "access_ended_by"};
	json_t *folder = tell_folder(d, f->name), *object = json_object();
	struct node_keeping keeping;

	host_lock(f->host);
	node_keeping(host_node(f->host), &keeping);
	host_unlock(f->host);
	field_set_flag(object, "keeps", keeping.keeps);
	field_set_number(object, "keepers", keeping.keepers);
	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		(void)json_object_set(object, keys[i], json_object_get(folder, keys[i]));
	json_decref(folder);
	health_add(d, f, object);
	return object;
}

bool health_index_is_damaged(struct folder *f)
{
	return host_health(f->host).index_error == ERR_DAMAGED;
}

enum exits health_require(struct folder *f, struct folders_say *say)
{
	const struct host_health health = host_health(f->host);
	char cause[HOST_STOP_TEXT];

	if (!health.stop)
		return EXIT_DONE;
	hosthealth_describe_stop(health.stop, health.stop_error, cause);
	return folders_failed(say, EXIT_FAILED,
			      "folder \"%s\" has stopped because %s. Run: peerfs daemon restart",
			      f->name, cause);
}
