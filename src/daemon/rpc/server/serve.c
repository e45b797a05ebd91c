// SPDX-License-Identifier: MIT
/*
 * serve.c - one function for each request of the control socket
 *
 * Runs on the client's thread, so a request may wait for disk and network.  Each parameter is
 * checked here; what is behind trusts it.
 */
#include "daemon/rpc/server/serve.h"
#include "daemon/folders_impl.h"
#include "daemon/rpc/bucket/bucket_methods.h"
#include "daemon/rpc/claims/claim_list.h"
#include "daemon/rpc/claims/claim_methods.h"
#include "daemon/rpc/contents/backlog.h"
#include "daemon/rpc/contents/browse.h"
#include "daemon/rpc/contents/ignore_methods.h"
#include "daemon/rpc/contents/resident.h"
#include "daemon/rpc/contents/seed_methods.h"
#include "daemon/rpc/contents/space.h"
#include "daemon/rpc/contents/uploads.h"
#include "daemon/rpc/health/waiting_edits.h"
#include "daemon/rpc/history/change_walk.h"
#include "daemon/rpc/history/contend.h"
#include "daemon/rpc/history/file_read.h"
#include "daemon/rpc/history/last_readable.h"
#include "daemon/rpc/history/merge_method.h"
#include "daemon/rpc/history/regain.h"
#include "daemon/rpc/members/decide.h"
#include "daemon/rpc/members/depart.h"
#include "daemon/rpc/purge/purge_methods.h"
#include "daemon/rpc/purge/purge_status.h"
#include "daemon/rpc/tell.h"
#include "daemon/rpc/watch/activity.h"
#include "daemon/rpc/watch/metrics.h"
#include "daemon/unopened.h"
#include "os/field.h"
#include <peerfs_version.h>
#include <stdlib.h>
#include <unistd.h>

struct asked {
	struct daemon *d;
	const char *method;
	json_t *parameters;
	int fd; /* passed along, or -1 */
	json_t *result; /* set on EXIT_DONE; NULL: {} */
	struct folders_say say;
	char *bytes[3]; /* paths that are not UTF-8 */
};

static const char *text_in(const struct asked *a, const char *key)
{
	return json_string_value(json_object_get(a->parameters, key));
}

static enum exits lacking(struct asked *a, const char *key)
{
	(void)snprintf(a->say.text, sizeof(a->say.text), "the request has no valid \"%s\"", key);
	return EXIT_USAGE;
}

/* A path of bytes that are not UTF-8, to be freed; NULL: it is none. */
static char *bytes_of_hex(const char *hex)
{
	const size_t len = strlen(hex) / 2;
	char *ret = calloc(1, len + 1);

	if (ret && ids_unhex(hex, (uint8_t *)ret, len))
		return ret;
	free(ret);
	return NULL;
}

/* A path by the name key, or key_hex, which *bytes is for, to be freed; NULL: it is not given, or
 * is none. */
static const char *path_of(const json_t *o, const char *key, char **bytes)
{
	char key_hex[32];
	const char *path = json_string_value(json_object_get(o, key));

	(void)snprintf(key_hex, sizeof(key_hex), "%s_hex", key);
	const char *hex = json_string_value(json_object_get(o, key_hex));

	if (hex)
		path = *bytes = bytes_of_hex(hex);
	return path && strlen(path) < PATHS_ENTRY_MAX ? path : NULL;
}

/* which: a request has three at most. */
static const char *path_in(struct asked *a, const char *key, uint32_t which)
{
	return path_of(a->parameters, key, &a->bytes[which]);
}

/* A clock, as tree/past.h has moments; 0: none is given. */
static uint64_t moment_in(const struct asked *a, const char *key)
{
	json_int_t at = json_integer_value(json_object_get(a->parameters, key));

	return at > 0 ? (uint64_t)at : 0;
}

/* Add the state of purges to a result of tell_folder(). */
static void add_purge(struct daemon *d, json_t *folder)
{
	const char *name = json_string_value(json_object_get(folder, "name"));
	struct folder *f = name ? loop_get(d->loop, name) : NULL;

	if (!f)
		return;
	field_set(folder, "purge", purge_status_json(f->host));
	loop_put(d->loop, f);
}

static enum exits on_status(struct asked *a)
{
	const char *path = path_in(a, "path", 0);
	json_t *folder;
	size_t i;

	if (path)
		return resident_status(a->d, path, &a->result, &a->say);
	if (json_object_get(a->parameters, "path") || json_object_get(a->parameters, "path_hex"))
		return lacking(a, "path");
	a->result = tell_status(a->d);
	json_array_foreach(json_object_get(a->result, "folders"), i, folder)
		add_purge(a->d, folder);
	json_array_foreach(json_object_get(a->result, "folders"), i, folder)
		ignore_methods_add_status(a->d, folder, field_flag(a->parameters, "quick"));
	json_array_foreach(json_object_get(a->result, "folders"), i, folder)
		field_set(folder, "claims", claim_list_all(a->d, field_text(folder, "name")));
	resident_add_safety(a->d, a->result, field_flag(a->parameters, "quick"));
	field_set(a->result, "unopened", unopened_json(a->d->unopened));
	field_set_flag(a->result, "systemd", manager_is_there());
	return EXIT_DONE;
}

static enum exits on_activity(struct asked *a)
{
	a->result = activity_json(a->d);
	return EXIT_DONE;
}

static enum exits on_metrics(struct asked *a)
{
	a->result = metrics_json(a->d);
	return EXIT_DONE;
}

static enum exits resolve(struct asked *a, bool whole_directories)
{
	const json_t *list = json_object_get(a->parameters, "paths");
	const size_t count = json_array_size(list);
	const char **paths = calloc(count + 1, sizeof(*paths));
	char **bytes = calloc(count + 1, sizeof(*bytes));
	struct contend_ask ask = {.paths = paths,
				  .keep = path_in(a, "keep", 0),
				  .whole_directories = whole_directories,
				  .again = whole_directories && field_flag(a->parameters, "again"),
				  .runs_git = field_flag(a->parameters, "runs_git"),
				  .has_run_git = field_flag(a->parameters, "has_run_git"),
				  .all = field_flag(a->parameters, "all")};

	while (paths && bytes && ask.count < count) {
		const json_t *o = json_array_get(list, ask.count);

		paths[ask.count] = path_of(o, "path", &bytes[ask.count]);
		if (!paths[ask.count])
			break;
		ask.count++;
	}
	bool whole = count && ask.count == count;
	enum exits x = whole && ask.keep ? contend_resolve(a->d, &ask, &a->result, &a->say)
					 : lacking(a, whole ? "keep" : "path");

	for (size_t k = 0; bytes && k < count; k++)
		free(bytes[k]);
	free(bytes);
	free(paths);
	folders_wait_told(a->d);
	return x;
}

static enum exits on_resolve(struct asked *a)
{
	return resolve(a, false);
}

static enum exits on_resolve_whole(struct asked *a)
{
	return resolve(a, true);
}

static enum exits on_merge(struct asked *a)
{
	const char *path = path_in(a, "path", 0);

	return path ? merge_method_run(a->d, path, a->parameters, &a->result, &a->say)
		    : lacking(a, "path");
}

/* ---- history ---- */

static enum exits on_versions(struct asked *a)
{
	const char *path = path_in(a, "path", 0);

	return path ? recall_versions(a->d, path, field_flag(a->parameters, "below"), &a->result,
				      &a->say)
		    : lacking(a, "path");
}

static enum exits on_changes(struct asked *a)
{
	const json_t *since = json_object_get(a->parameters, "since_ms");
	const struct change_walk_request request = {path_in(a, "path", 0), text_in(a, "device"),
						    json_integer_value(since)};

	if (!json_is_integer(since))
		return lacking(a, "since_ms");
	if (!request.path &&
	    (json_object_get(a->parameters, "path") || json_object_get(a->parameters, "path_hex")))
		return lacking(a, "path");
	return change_walk_list(a->d, &request, &a->result, &a->say);
}

static enum exits on_past(struct asked *a)
{
	const struct recall_page p = {path_in(a, "path", 0), path_in(a, "after", 1),
				      moment_in(a, "at"), moment_in(a, "changed")};

	return p.path ? recall_entry(a->d, &p, &a->result, &a->say) : lacking(a, "path");
}

static bool version_in(const struct asked *a, struct file_read_request *ret)
{
	return recall_parse_id(text_in(a, "inode"), &ret->inode.inc, &ret->inode.op) &&
	       recall_parse_id(text_in(a, "version"), &ret->version.inc, &ret->version.op);
}

static enum exits on_file_info(struct asked *a)
{
	struct file_read_request r = {.path = path_in(a, "path", 0)};

	if (!r.path || (text_in(a, "version") && !version_in(a, &r)))
		return lacking(a, r.path ? "version" : "path");
	return file_read_info(a->d, &r, &a->result, &a->say);
}

static enum exits on_past_read(struct asked *a)
{
	struct file_read_request r = {.path = path_in(a, "path", 0)};
	json_int_t offset = 0, length = INT64_MAX, for_ms = 0;

	if (!r.path || a->fd < 0 || !version_in(a, &r))
		return lacking(a, !r.path ? "path" : a->fd < 0 ? "descriptor" : "version");
	if (json_unpack(a->parameters, "{s?I, s?I, s?I}", "offset", &offset, "length", &length,
			"for_ms", &for_ms) ||
	    offset < 0 || length < 0 || for_ms < 0 || for_ms > INT32_MAX)
		return lacking(a, "offset, length or for_ms");
	r.offset = (uint64_t)offset;
	r.for_ms = (uint32_t)for_ms;
	r.length = (uint64_t)length;
	return file_read_send(a->d, &r, a->fd, &a->say);
}

static enum exits on_restore(struct asked *a)
{
	const struct regain_ask r = {path_in(a, "path", 0), path_in(a, "to", 1), moment_in(a, "at"),
				     a->fd};

	enum exits x = r.path ? regain_restore(a->d, &r, &a->result, &a->say) : lacking(a, "path");

	folders_wait_told(a->d);
	return x;
}

static enum exits on_restore_unreadable(struct asked *a)
{
	const char *path = path_in(a, "path", 0);
	const enum exits x =
		path ? last_readable_restore(a->d, path, &a->result, &a->say) : lacking(a, "path");

	folders_wait_told(a->d);
	return x;
}

static enum exits on_purge(struct asked *a)
{
	const struct purge_methods_request request = {.path = path_in(a, "path", 0),
						      .start = field_flag(a->parameters, "start"),
						      .expected = text_in(a, "plan")};

	return request.path ? purge_methods_run(a->d, &request, &a->result, &a->say)
			    : lacking(a, "path");
}

static enum exits on_purge_wait(struct asked *a)
{
	const char *name = text_in(a, "name");
	const bool is_for_remains = field_flag(a->parameters, "remains");

	return name ? purge_methods_wait(a->d, name, is_for_remains, &a->result, &a->say)
		    : lacking(a, "name");
}

/* ---- claims ---- */

static enum exits on_claim(struct asked *a)
{
	const char *path = path_in(a, "path", 0);

	if (!path || (strcmp(a->method, "release") != 0 && !field_number(a->parameters, "id")))
		return lacking(a, path ? "id" : "path");
	return claim_methods_serve(a->d, a->method, path, a->parameters, &a->result, &a->say);
}

static enum exits on_claims(struct asked *a)
{
	const char *name = text_in(a, "name");
	json_auto_t *folder = name ? tell_folder(a->d, name) : NULL;

	if (name && !folder)
		return folders_none(a->d, name, &a->say);
	a->result = json_pack("{s:o}", "claims", claim_list_all(a->d, name));
	return EXIT_DONE;
}

/* ---- contents ---- */

static enum exits on_hold(struct asked *a)
{
	static const struct {
		const char *what;
		enum event_kind kind;
	} all[] = {{"fetch", EV_FETCH},
		   {"pin", EV_PIN},
		   {"keep", EV_KEEP},
		   {"copies", EV_COPIES},
		   {"evict", EV_EVICT}};
	const char *path = path_in(a, "path", 0), *what = text_in(a, "what");
	const json_int_t value = json_integer_value(json_object_get(a->parameters, "value"));
	struct event ev = {.hold = {.yes = value, .copies = (uint8_t)value, .bytes = UINT64_MAX}};

	if (path && what && strcmp(what, "keep_helper") == 0)
		return text_in(a, "device") ? resident_keep_helper(a->d, path, text_in(a, "device"),
								   value, &a->say)
					    : lacking(a, "device");
	for (size_t k = 0; what && k < ARRAY_LEN(all); k++)
		ev.kind = strcmp(what, all[k].what) == 0 ? all[k].kind : ev.kind;
	if (!path || !ev.kind || value < (ev.kind == EV_COPIES) || value > UINT8_MAX)
		return lacking(a, !path ? "path" : !ev.kind ? "what" : "value");
	return resident_hold(a->d, path, &ev, &a->say);
}

static enum exits on_seed(struct asked *a)
{
	const json_int_t offset = json_integer_value(json_object_get(a->parameters, "offset"));
	const char *path = path_in(a, "path", 0);

	if (!path || offset < 0)
		return lacking(a, path ? "offset" : "path");
	return seed_methods_store(a->d, path, a->fd, (uint64_t)offset, &a->result, &a->say);
}

static enum exits on_sync_blocks(struct asked *a)
{
	const char *name = text_in(a, "name");

	return name ? seed_methods_sync(a->d, name, &a->say) : lacking(a, "name");
}

static enum exits on_survey(struct asked *a)
{
	const char *path = path_in(a, "path", 0);

	return path ? resident_survey(a->d, path, field_flag(a->parameters, "space"), &a->result,
				      &a->say)
		    : lacking(a, "path");
}

static enum exits list_entries(struct asked *a, struct browse_request request)
{
	request.path = path_in(a, "path", 0);
	request.after = path_in(a, "after", 1);
	request.prefix = path_in(a, "prefix", 2);
	return request.path ? browse_list(a->d, &request, &a->result, &a->say) : lacking(a, "path");
}

static enum exits on_list(struct asked *a)
{
	return list_entries(a, (struct browse_request){.kind = BROWSE_BYTE_ORDER});
}

static enum exits on_list_entry(struct asked *a)
{
	return list_entries(a, (struct browse_request){.kind = BROWSE_ITSELF});
}

static enum exits on_list_sorted(struct asked *a)
{
	const char *sort = "name";
	json_int_t skip = 0;
	int descending = false;

	if (json_unpack(a->parameters, "{s?s, s?b, s?I}", "sort", &sort, "descending", &descending,
			"skip", &skip) ||
	    skip < 0)
		return lacking(a, "sort, descending or skip");
	struct browse_request request = {
		.kind = BROWSE_SORTED, .descending = descending, .skip = (uint64_t)skip};

	if (strcmp(sort, "size") == 0)
		request.column = NAME_SORT_SIZE;
	else if (strcmp(sort, "modified") == 0)
		request.column = NAME_SORT_MODIFIED;
	else if (strcmp(sort, "name") != 0)
		return lacking(a, "sort");
	return list_entries(a, request);
}

static enum exits on_search(struct asked *a)
{
	const char *words = text_in(a, "words");

	if (!words || strlen(words) >= PATHS_MAX)
		return lacking(a, "words");
	return list_entries(a, (struct browse_request){.kind = BROWSE_SEARCH, .words = words});
}

static enum exits on_ignore_list(struct asked *a)
{
	const char *path = path_in(a, "path", 0);

	return path ? ignore_methods_list(a->d, path, &a->result, &a->say) : lacking(a, "path");
}

static enum exits on_ignore_apply(struct asked *a)
{
	const char *path = path_in(a, "path", 0), *rules = text_in(a, "rules");
	const json_t *share = json_object_get(a->parameters, "share");

	if (!path || !rules)
		return lacking(a, path ? "rules" : "path");
	if (!json_is_boolean(share))
		return lacking(a, "share");
	return ignore_methods_apply(a->d, path, json_is_true(share), rules, &a->say);
}

static enum exits on_why(struct asked *a)
{
	const char *path = path_in(a, "path", 0);

	return path ? resident_why(a->d, path, &a->result, &a->say) : lacking(a, "path");
}

static enum exits on_wait(struct asked *a)
{
	const json_int_t copies = json_integer_value(json_object_get(a->parameters, "copies"));
	const struct resident_wait w = {path_in(a, "path", 0), text_in(a, "what"), (uint8_t)copies};

	return w.what ? resident_wait(a->d, &w, &a->result, &a->say) : lacking(a, "what");
}

static enum exits on_progress(struct asked *a)
{
	const json_int_t copies = json_integer_value(json_object_get(a->parameters, "copies"));
	const struct resident_wait w = {path_in(a, "path", 0), text_in(a, "what"), (uint8_t)copies};
	const bool count = field_flag(a->parameters, "count");

	return backlog_measure(a->d, &w, count, &a->result, &a->say);
}

static enum exits on_uploads(struct asked *a)
{
	return uploads_list(a->d, path_in(a, "path", 0), a->parameters, &a->result, &a->say);
}

static enum exits on_scrub(struct asked *a)
{
	const char *name = text_in(a, "name");

	return name ? resident_scrub(a->d, name, text_in(a, "after"), &a->result, &a->say)
		    : lacking(a, "name");
}

static enum exits on_gc(struct asked *a)
{
	const json_t *age = json_object_get(a->parameters, "older_than_ms");
	const struct space_request request = {.folder = text_in(a, "name"),
					      .older_than_ms = age ? json_integer_value(age) : -1,
					      .dry_run = field_flag(a->parameters, "dry_run"),
					      .next = json_object_get(a->parameters, "next")};

	if ((age && !json_is_integer(age)) || request.older_than_ms < -1 ||
	    request.older_than_ms > INT64_MAX / 2)
		return lacking(a, "older_than_ms");
	return request.folder ? space_collect(a->d, &request, &a->result, &a->say)
			      : lacking(a, "name");
}

static enum exits on_discard_edit(struct asked *a)
{
	const char *name = text_in(a, "name"), *path = path_in(a, "path", 0);

	if (!name || !path)
		return lacking(a, name ? "path" : "name");
	return waiting_edits_discard(a->d, name, path, &a->say);
}

static enum exits on_reload(struct asked *a)
{
	return folders_reload(a->d, &a->say);
}

/* ---- buckets ---- */

static enum exits on_bucket_status(struct asked *a)
{
	return bucket_methods_status(a->d, text_in(a, "name"), &a->result, &a->say);
}

static enum exits on_bucket_set(struct asked *a)
{
	const struct bucket_methods_request request = {
		.folder = text_in(a, "name"),
		.check = field_flag(a->parameters, "check"),
		.take_over = field_flag(a->parameters, "take_over")};

	return request.folder ? bucket_methods_set(a->d, &request, &a->result, &a->say)
			      : lacking(a, "name");
}

static enum exits on_bucket_unset(struct asked *a)
{
	const char *name = text_in(a, "name");

	return name ? bucket_methods_unset(a->d, name, &a->result, &a->say) : lacking(a, "name");
}

static enum exits on_bucket_wait(struct asked *a)
{
	const char *name = text_in(a, "name");

	return name ? bucket_methods_wait(a->d, name, &a->result, &a->say) : lacking(a, "name");
}

static enum exits on_bucket_retry(struct asked *a)
{
	bucket_methods_retry(a->d);
	return EXIT_DONE;
}

/* ---- folders and members ---- */

static enum exits on_peers(struct asked *a)
{
	a->result = tell_peers(a->d);
	return EXIT_DONE;
}

/* The configuration has other addresses to look for members at. */
static enum exits on_look(struct asked *a)
{
	char addrs[CONF_TEXT];
	enum err e = conf_get(a->d->paths.config, "device.peers", addrs, sizeof(addrs), a->say.text,
			      sizeof(a->say.text));

	if (e)
		return EXIT_USAGE;
	e = loop_try_also(a->d->loop, addrs);
	(void)snprintf(a->say.text, sizeof(a->say.text), "%s", err_text(e));
	return e ? exits_of(e) : EXIT_DONE;
}

static enum exits on_conflicts(struct asked *a)
{
	a->result = contend_list(a->d);
	return EXIT_DONE;
}

static enum exits on_folder(struct asked *a)
{
	const char *name = text_in(a, "name");

	if (!name)
		return lacking(a, "name");
	a->result = tell_folder(a->d, name);
	add_purge(a->d, a->result);
	return a->result ? EXIT_DONE : folders_none(a->d, name, &a->say);
}

static enum exits create(struct asked *a, bool compatible)
{
	const char *name = text_in(a, "name");
	const enum exits x =
		name ? folders_create(a->d, name, compatible, &a->say) : lacking(a, "name");

	if (!x)
		a->result = json_pack("{s:b}", "can_warn", true);
	return x;
}

static enum exits on_create(struct asked *a)
{
	return create(a, false);
}

/* This is a method of its own, because an older daemon would ignore a parameter. */
static enum exits on_create_compatible(struct asked *a)
{
	return create(a, true);
}

static enum exits on_compatible(struct asked *a)
{
	const json_t *value = json_object_get(a->parameters, "value");
	const char *name = text_in(a, "name");
	struct event ev = {.kind = EV_COMPATIBLE, .compatible = json_is_true(value)};
	struct folder_id id;

	if (!name || !json_is_boolean(value))
		return lacking(a, name ? "value" : "name");
	const enum exits x = folders_step(a->d, name, &ev, &id, &a->say);

	if (x != EXIT_VERSION)
		return x;
	return folders_failed(&a->say, x,
			      "cannot make \"%s\" compatible: its history already depends on newer "
			      "merge rules. Upgrade the older devices, or copy the files into a "
			      "folder made with: peerfs create --compatible",
			      name);
}

static enum exits on_invite(struct asked *a)
{
	const char *name = text_in(a, "name"), *role_name = text_in(a, "role");
	json_int_t seconds = json_integer_value(json_object_get(a->parameters, "seconds"));
	json_int_t uses = json_integer_value(json_object_get(a->parameters, "uses"));
	char text[INVITATION_TEXT_MAX];
	enum role role;

	if (!name)
		return lacking(a, "name");
	if (!role_name || !role_parse(role_name, &role) || role == ROLE_NONE || seconds <= 0) {
		(void)snprintf(a->say.text, sizeof(a->say.text),
			       "the role must be helper, reader, writer or admin");
		return EXIT_USAGE;
	}
	if (uses < 0 || uses > MEMBERS_MAX || seconds > INT32_MAX * (json_int_t)2)
		return lacking(a, "uses or seconds");
	const struct loop_terms terms = {role, seconds, uses ? (uint32_t)uses : 1};
	enum exits x = folders_invite(a->d, name, &terms, text, &a->say);

	if (!x)
		a->result = json_pack("{s:s}", "invitation", text);
	return x;
}

static enum exits on_uninvite(struct asked *a)
{
	struct event ev = {.kind = EV_INVITE, .invite.revoke = true};
	const char *name = text_in(a, "name");
	struct folder_id id;
	enum exits x = name ? folders_step(a->d, name, &ev, &id, &a->say) : lacking(a, "name");

	if (!x)
		a->result = json_pack("{s:I}", "revoked", (json_int_t)ev.invite.revoked);
	return x;
}

static enum exits on_sheet(struct asked *a)
{
	struct event ev = {.kind = EV_ADMIT, .member.what = MEMBER_ADD};
	const char *name = text_in(a, "name"), *key = text_in(a, "key");
	char digits[2 * HASH_LEN + 1], sheet[MEMBER_NAME_MAX + 1];
	struct folder_id id;

	if (!name || !key || !ids_unhex(key, ev.member.subject.b, sizeof(ev.member.subject.b)))
		return lacking(a, name ? "key" : "name");
	enum exits x = folders_step(a->d, name, &ev, &id, &a->say);

	if (x)
		return x;
	ids_hex(BYTES_OF(id.b), digits);
	member_sheet_name(&ev.member.subject, sheet);
	a->result = json_pack("{s:s, s:s}", "id", digits, "name", sheet);
	return EXIT_DONE;
}

/* Give up a folder whose store is missing.  Returns false if the request is not about one. */
static bool leave_lost(struct asked *a, const struct depart_ask *ask)
{
	struct unopened folder;

	if (!ask->force || ask->keep_files || !unopened_get(a->d->unopened, ask->folder, &folder) ||
	    folder.loss == UNOPENED_NOT_LOST)
		return false;
	if (!ask->check) {
		unopened_forget(&a->d->paths, ask->folder);
		unopened_drop(a->d->unopened, ask->folder);
	}
	a->result = json_pack("{s:b, s:b}", "heard", false, "store_missing", true);
	return true;
}

static enum exits on_leave(struct asked *a)
{
	const struct depart_ask ask = {
		text_in(a, "name"), field_flag(a->parameters, "check"),
		field_flag(a->parameters, "force"), field_flag(a->parameters, "keep_files"),
		(uint64_t)json_integer_value(json_object_get(a->parameters, "edit_mark"))};
	struct depart_result result = {0};

	if (ask.folder && leave_lost(a, &ask))
		return EXIT_DONE;
	enum exits x = ask.folder ? depart(a->d, &ask, &result, &a->say) : lacking(a, "name");

	if (!x)
		a->result = json_pack("{s:b, s:I}", "heard", result.heard, "edit_mark",
				      (json_int_t)result.edit_mark);
	return x;
}

static enum exits on_decide(struct asked *a)
{
	const struct decide_ask ask = {text_in(a, "device"), text_in(a, "folder"),
				       field_flag(a->parameters, "accept")};

	return ask.device ? decide(a->d, &ask, &a->result, &a->say) : lacking(a, "device");
}

static enum exits seat(struct asked *a, enum member_kind what)
{
	struct decide_seat ask = {text_in(a, "device"),
				  text_in(a, "folder"),
				  what,
				  ROLE_NONE,
				  field_flag(a->parameters, "force"),
				  field_flag(a->parameters, "fetched")};
	const char *role = text_in(a, "role");

	if (!ask.device)
		return lacking(a, "device");
	if (what == MEMBER_ROLE &&
	    (!role || !role_parse(role, &ask.role) || ask.role < ROLE_READER)) {
		(void)snprintf(a->say.text, sizeof(a->say.text),
			       "the role must be reader, writer or admin");
		return EXIT_USAGE;
	}
	return decide_seat(a->d, &ask, &a->result, &a->say);
}

static enum exits on_role(struct asked *a)
{
	return seat(a, MEMBER_ROLE);
}

static enum exits on_revoke(struct asked *a)
{
	return seat(a, MEMBER_REMOVE);
}

static enum exits on_retire(struct asked *a)
{
	return seat(a, MEMBER_RETIRE);
}

static enum exits on_stranded(struct asked *a)
{
	const char *device = text_in(a, "device");

	return device ? decide_stranded(a->d, device, text_in(a, "folder"),
					field_flag(a->parameters, "fetch"), &a->result, &a->say)
		      : lacking(a, "device");
}

static enum exits on_join(struct asked *a)
{
	struct folders_joining how = {.invitation = text_in(a, "invitation"),
				      .local = text_in(a, "name"),
				      .patient = field_flag(a->parameters, "wait")};
	char name[MEMBER_NAME_MAX + 1] = "";

	if (!how.invitation)
		return lacking(a, "invitation");
	enum exits x = folders_join(a->d, &how, name, &a->say);

	if (!x)
		a->result = json_pack("{s:s, s:b, s:b}", "name", name, "can_warn",
				      !how.has_returned, "returned", how.has_returned);
	return x;
}

static enum exits recover(struct asked *a, bool read_only)
{
	struct folders_recovery how = {.name = text_in(a, "name"),
				       .spool_fd = a->fd,
				       .read_only = read_only,
				       .force = field_flag(a->parameters, "force")};
	const char *id = text_in(a, "id");
	uint64_t missing = 0;

	if (!how.name || a->fd < 0)
		return lacking(a, !how.name ? "name" : "descriptor");
	if (!id || !ids_unhex(id, how.id.b, sizeof(how.id.b)))
		return lacking(a, "id");
	const enum exits x = folders_recover(a->d, &how, &missing, &a->say);

	if (!x)
		a->result =
			json_pack("{s:I, s:b}", "missing", (json_int_t)missing, "can_warn", true);
	return x;
}

static enum exits on_recover(struct asked *a)
{
	return recover(a, false);
}

/* This is no parameter of "recover", because an older daemon would ignore that. */
static enum exits on_recover_read_only(struct asked *a)
{
	return recover(a, true);
}

static enum exits on_mount(struct asked *a)
{
	const char *name = text_in(a, "name"), *dir = text_in(a, "dir");

	if (!name || !dir || a->fd < 0)
		return lacking(a, !name ? "name" : !dir ? "dir" : "descriptor");
	json_int_t n = json_integer_value(json_object_get(a->parameters, "connection"));
	int fd = a->fd;

	a->fd = -1;
	return folders_mount(a->d, name, dir, fd, n > 0 && n < UINT32_MAX ? (unsigned)n : 0,
			     &a->say);
}

static enum exits on_end_mount(struct asked *a)
{
	const char *name = text_in(a, "name");

	return name ? folders_end_idle_mount(a->d, name, &a->say) : lacking(a, "name");
}

static enum exits on_poke(struct asked *a)
{
	const char *name = text_in(a, "name");
	char nonce[MOUNT_NONCE_TEXT];

	if (!name || a->fd < 0)
		return lacking(a, !name ? "name" : "descriptor");
	int fd = a->fd;

	a->fd = -1;
	enum exits x = folders_poke(a->d, name, fd, nonce, &a->say);

	if (!x)
		a->result = json_pack("{s:s}", "nonce", nonce);
	return x;
}

static enum exits on_stop(struct asked *a)
{
	a->d->stop(a->d->stop_arg);
	return EXIT_DONE;
}

static enum exits on_restart(struct asked *a)
{
	const char *program = text_in(a, "program");

	if (!program || a->fd < 0)
		return lacking(a, !program ? "program" : "descriptor");
	int fd = a->fd;

	a->fd = -1;
	return a->d->restart(a->d->stop_arg, program, fd, &a->say);
}

/* A new daemon asks for the folders and mounts of this one. */
static enum exits on_yield(struct asked *a)
{
	const int fd = a->fd;

	if (fd < 0)
		return lacking(a, "descriptor");
	if (manager_is_there() && field_flag(a->parameters, "systemd")) {
		(void)snprintf(a->say.text, sizeof(a->say.text),
			       "another systemd unit already runs this device's daemon");
		return EXIT_REFUSED;
	}
	a->fd = -1;
	return a->d->yield(a->d->stop_arg, fd, &a->say);
}

/* The service manager is to start a new daemon, which gets the folders and mounts. */
static enum exits on_renew(struct asked *a)
{
	if (manager_is_there())
		return a->d->yield(a->d->stop_arg, -1, &a->say);
	(void)snprintf(a->say.text, sizeof(a->say.text), "systemd does not run this daemon");
	return EXIT_REFUSED;
}

/* If a request found nothing because its folder is not open, give that as the reason. */
static enum exits explain_unopened(struct asked *a)
{
	char *bytes = NULL;
	const char *path = path_of(a->parameters, "path", &bytes), *name = text_in(a, "folder");
	struct unopened folder;

	for (size_t i = 0; path && !name && i < a->d->conf.folder_count; i++) {
		const struct conf_folder *f = &a->d->conf.folders[i];

		if (f->mount[0] && paths_is_within(path, f->mount) &&
		    unopened_get(a->d->unopened, f->name, &folder))
			name = f->name;
	}
	free(bytes);
	return name && unopened_get(a->d->unopened, name, &folder)
		       ? folders_none(a->d, name, &a->say)
		       : EXIT_NO_SUCH;
}

/* Name the unopened folders in the answer to a request that was meant for all folders. */
static void add_skipped(struct asked *a, const char *method)
{
	static const char *const for_all[] = {"peers",  "conflicts", "wait",
					      "decide", "role",      "revoke",
					      "retire", "changes",   "bucket_status"};

	if (!unopened_count(a->d->unopened) || text_in(a, "folder") || text_in(a, "name") ||
	    text_in(a, "path") || text_in(a, "path_hex"))
		return;
	for (size_t i = 0; i < ARRAY_LEN(for_all); i++)
		if (strcmp(for_all[i], method) == 0)
			field_set(a->result, "skipped_folders", unopened_json(a->d->unopened));
}

static const struct {
	const char *method;
	enum exits (*run)(struct asked *a);
} methods[] = {
	{"status", on_status},
	{"peers", on_peers},
	{"conflicts", on_conflicts},
	{"activity", on_activity},
	{"metrics", on_metrics},
	{"folder", on_folder},
	{"create", on_create},
	{"invite", on_invite},
	{"decide", on_decide},
	{"join", on_join},
	{"mount", on_mount},
	{"stop", on_stop},
	{"versions", on_versions},
	{"changes", on_changes},
	{"past", on_past},
	{"past_read", on_past_read},
	{"restore", on_restore},
	{"restore_unreadable", on_restore_unreadable},
	{"resolve", on_resolve},
	{"resolve_whole", on_resolve_whole},
	{"merge", on_merge},
	{"poke", on_poke},
	{"restart", on_restart},
	{"role", on_role},
	{"revoke", on_revoke},
	{"retire", on_retire},
	{"stranded", on_stranded},
	{"look", on_look},
	{"uninvite", on_uninvite},
	{"sheet", on_sheet},
	{"recover", on_recover},
	{"recover_read_only", on_recover_read_only},
	{"leave", on_leave},
	{"hold", on_hold},
	{"seed", on_seed},
	{"sync_blocks", on_sync_blocks},
	{"survey", on_survey},
	{"list", on_list},
	{"list_sorted", on_list_sorted},
	{"list_entry", on_list_entry},
	{"search", on_search},
	{"file_info", on_file_info},
	{"why", on_why},
	{"ignore_list", on_ignore_list},
	{"ignore_apply", on_ignore_apply},
	{"wait", on_wait},
	{"scrub", on_scrub},
	{"gc", on_gc},
	{"discard_edit", on_discard_edit},
	{"purge", on_purge},
	{"purge_wait", on_purge_wait},
	{"reload", on_reload},
	{"yield", on_yield},
	{"renew", on_renew},
	{"progress", on_progress},
	{"uploads", on_uploads},
	{"end_mount", on_end_mount},
	/* claims */
	{"claim", on_claim},
	{"claim_end", on_claim},
	{"claims", on_claims},
	{"release", on_claim},
	/* merge rules */
	{"compatible", on_compatible},
	{"create_compatible", on_create_compatible},
	/* buckets */
	{"bucket_status", on_bucket_status},
	{"bucket_set", on_bucket_set},
	{"bucket_unset", on_bucket_unset},
	{"bucket_wait", on_bucket_wait},
	{"bucket_retry", on_bucket_retry},
};

json_t *serve_answer(void *arg, const char *method, json_t *parameters, int take_fd)
{
	struct asked a = {.d = arg, .method = method, .parameters = parameters, .fd = take_fd};
	enum exits x = EXIT_VERSION;

	(void)snprintf(
		a.say.text, sizeof(a.say.text),
		"the daemon (%s) is too old for the request \"%s\". Run: peerfs daemon restart",
		PEERFS_VERSION, method);
	for (size_t i = 0; i < ARRAY_LEN(methods); i++)
		if (strcmp(methods[i].method, method) == 0) {
			a.say.text[0] = 0;
			x = methods[i].run(&a);
		}
	if (!x)
		add_skipped(&a, method);
	if (x == EXIT_NO_SUCH)
		x = explain_unopened(&a);
	if (a.fd >= 0)
		(void)close(a.fd);
	for (size_t i = 0; i < ARRAY_LEN(a.bytes); i++)
		free(a.bytes[i]);
	if (!x)
		return json_pack("{s:o}", "parameters", a.result ? a.result : json_object());
	return json_pack("{s:s, s:{s:i, s:o}}", "error", "peerfs.Failed", "parameters", "exit",
			 (int)x, "text", tell_text(a.say.text));
}
