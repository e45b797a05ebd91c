// SPDX-License-Identifier: MIT
/*
 * web_query.c - the operations of the page that call a control method
 *
 * Each calls one control method, and passes on only the parameters that its row names.  The daemon
 * checks their values.
 */
#include "cli/web/web_query.h"
#include "base/cleanup.h"
#include "cli/status/show.h"
#include "cli/web/web_download.h"
#include "cli/web/web_fix.h"
#include "cli/web/web_job.h"
#include "cli/web/web_outcome.h"
#include "cli/web/web_overview.h"
#include "cli/web/web_settings.h"
#include "cli/web/web_stale.h"
#include "cli/web/web_summary.h"
#include "cli/web/web_text.h"
#include "os/field.h"

#define CONFLICTS_MAX 50 /* in one answer */

/* Who offers a query: the local page, both with a path, both without one, or only --listen. */
enum scope { LOCAL, BY_PATH, EVERYWHERE, LISTENER };

struct asking {
	const struct web_backend *backend;
	const struct web_access *access;
	const char *name;
	json_t *parameters;
};

struct query {
	const char *name;
	json_t *(*answer)(const struct asking *q);
	enum scope scope;
	const char *parameters[6];
};

static json_t *forward(const struct asking *q)
{
	return web_backend_ask(q->backend, q->name, json_incref(q->parameters));
}

/* Forward a request for entries, and add the media type of each file. */
static json_t *listing(const struct asking *q)
{
	if (!q->access->share)
		field_set_flag(q->parameters, "marks_local", true);
	json_t *answer = forward(q), *entry;
	size_t i;

	json_array_foreach(json_object_get(answer, "entries"), i, entry)
	{
		if (field_is(entry, "type", "file"))
			field_set_text(entry, "media_type",
				       web_download_type(field_text(entry, "name")));
	}
	return answer;
}

static json_t *versions(const struct asking *q)
{
	field_set_flag(q->parameters, "for_page", true);
	return forward(q);
}

/* Say for each folder which changes it accepts, as the listener does for all its folders. */
static json_t *local_overview(const struct asking *q)
{
	json_t *answer = web_overview_get(q->backend, field_flag(q->parameters, "first_paint"));
	json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(answer, "folders"), i, folder)
	{
		const bool may_write =
			field_is(folder, "role", "writer") || field_is(folder, "role", "admin");

		field_set(folder, "allowed",
			  json_pack("{s:b, s:b}", "uploads", may_write, "edits", may_write));
	}
	web_summary_add_jobs(answer, web_job_list());
	return answer;
}

static json_t *overview(const struct asking *q)
{
	return q->access->share ? forward(q) : local_overview(q);
}

/* List a page of the conflicts of one folder, with their descriptions and fingerprints. */
static json_t *conflicts(const struct asking *q)
{
	json_t *answer = web_backend_ask(q->backend, q->name, NULL), *conflict;
	const uint64_t skip = field_number(q->parameters, "skip");
	json_int_t total = 0;
	size_t i;

	if (json_object_get(answer, "error"))
		return answer;
	const json_t *list = json_object_get(answer, "conflicts");
	json_t *page = json_array();

	json_array_foreach(list, i, conflict)
	{
		if (!field_is(conflict, "folder", field_text(q->parameters, "folder")) ||
		    (uint64_t)total++ < skip || json_array_size(page) == CONFLICTS_MAX)
			continue;
		json_t *copy = json_copy(conflict); /* later fingerprints need the original */

		field_set_text(copy, "what", show_conflict_text(conflict));
		field_set(copy, "group", web_stale_conflict_group(list, conflict));
		field_set(copy, "fingerprint", web_stale_conflict_fingerprint(list, conflict));
		(void)json_array_append_new(page, copy);
	}
	json_decref(answer);
	return json_pack("{s:o, s:I}", "conflicts", page, "total", total);
}

/* Read a version as text.  Its bytes reach the browser only inside a JSON string. */
static json_t *contents(const struct asking *q)
{
	json_auto_t *answer = web_backend_read(q->backend, json_incref(q->parameters));
	const json_t *lines = json_object_get(answer, "lines");

	if (strlen(field_text(answer, "lines")) == json_string_length(lines))
		return json_incref(answer);
	return web_backend_error(EXIT_FALSE, "the file is not text");
}

/* Read a sealed copy of a personal file in the same way. */
static json_t *personal_contents(const struct asking *q)
{
	json_auto_t *answer =
		web_backend_ask(q->backend, "personal_read", json_incref(q->parameters));
	const json_t *copy = json_array_get(json_object_get(answer, "files"), 0);
	auto_wr text = {};

	if (json_object_get(answer, "error"))
		return json_incref(answer);
	if (!ctl_get_bytes(json_object_get(copy, "contents"), &text) || !text.len)
		return web_backend_error(EXIT_FALSE, "this version cannot be opened here");
	if (memchr(text.at, 0, text.len))
		return web_backend_error(EXIT_FALSE, "the file is not text");
	return json_pack("{s:o}", "lines", json_stringn_nocheck((const char *)text.at, text.len));
}

static json_t *file(const struct asking *q)
{
	return web_download_link(q->backend, q->access, q->parameters);
}

static json_t *zip(const struct asking *q)
{
	return web_download_zip_link(q->backend, q->access, q->parameters);
}

static json_t *outcome(const struct asking *q)
{
	return web_outcome_get(field_text(q->parameters, "url"));
}

static json_t *job(const struct asking *q)
{
	json_t *answer = web_job_poll(q->parameters);

	if (json_object_get(answer, "exit"))
		web_overview_invalidate();
	return answer;
}

static json_t *fix(const struct asking *q)
{
	web_overview_invalidate();
	json_auto_t *now = web_overview_get(q->backend, false);

	return json_object_get(now, "error") ? json_incref(now) : web_fix_run(now, q->parameters);
}

static json_t *directories(const struct asking *q)
{
	return web_settings_list_directories(q->parameters);
}

static json_t *read_rules(const struct asking *q)
{
	return web_settings_read_rules(q->backend, q->parameters);
}

static json_t *write_rules(const struct asking *q)
{
	json_t *answer = web_settings_write_rules(q->backend, q->parameters);

	web_overview_invalidate();
	return answer;
}

static const struct query queries[] = {
	{"overview", overview, EVERYWHERE, {"first_paint"}},
	{"why", forward, LOCAL, {"path_hex"}},
	{"conflicts", conflicts, LOCAL, {"folder", "skip"}},
	{"contents", contents, LOCAL, {"path_hex", "inode", "version"}},
	{"job", job, LOCAL, {"job", "question", "answer", "cancel"}},
	{"fix", fix, LOCAL, {"id", "answer"}},
	{"local_entries", listing, LOCAL, {"path_hex", "skip", "words", "after_hex", "hide_dots"}},
	{"personal_versions", forward, LOCAL, {"path_hex"}},
	{"personal_removed", forward, LOCAL, {"path_hex"}},
	{"personal_contents", personal_contents, LOCAL, {"path_hex", "at_ms", "from"}},
	{"ignored_paths", forward, LOCAL, {"path_hex", "limit"}},
	{"directories", directories, LOCAL, {"path_hex"}},
	{"rules_get", read_rules, LOCAL, {"folder", "local"}},
	{"rules_set", write_rules, LOCAL, {"folder", "local", "text", "fingerprint"}},
	{"list_sorted", listing, BY_PATH, {"path_hex", "sort", "descending", "skip", "hide_dots"}},
	{"list_entry", listing, BY_PATH, {"path_hex"}},
	{"search", listing, BY_PATH, {"path_hex", "words", "after_hex", "hide_dots"}},
	{"versions", versions, BY_PATH, {"path_hex", "below", "hide_dots"}},
	{"changes", forward, BY_PATH, {"path_hex", "since_ms"}},
	{"file", file, BY_PATH, {"path_hex", "inode", "version"}},
	{"zip", zip, BY_PATH, {"path_hex", "names_hex"}},
	{"outcome", outcome, EVERYWHERE, {"url"}},
	{"upload_check",
	 forward,
	 BY_PATH,
	 {"path_hex", "size", "parents", "keep_both", "checksum"}},
	{"upload_directory", forward, BY_PATH, {"path_hex", "id"}},
	{"mkdir", forward, BY_PATH, {"path_hex", "parents"}},
	{"rename", forward, BY_PATH, {"path_hex", "to_hex"}},
	{"delete", forward, BY_PATH, {"path_hex", "stamp", "dry_run"}},
	{"put_back", forward, BY_PATH, {"path_hex", "inode", "version"}},
	{"logout", forward, LISTENER, {NULL}},
	{"link_create", forward, LISTENER, {"path_hex", "seconds"}},
	{"link_list", forward, LISTENER, {NULL}},
	{"link_resume", forward, LISTENER, {"id"}},
	{"link_revoke", forward, LISTENER, {"id"}},
};

const struct query *web_query_find(const struct web_access *access, const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(queries); i++)
		if (strcmp(queries[i].name, name) == 0 &&
		    queries[i].scope != (access->share ? LOCAL : LISTENER))
			return &queries[i];
	return NULL;
}

json_t *web_query_answer(const struct web_backend *backend, const struct web_access *access,
			 const struct query *query, const json_t *request)
{
	json_auto_t *parameters = json_object();
	char *path = web_text_from_hex(json_object_get(request, "path_hex"));
	const bool is_covered = web_access_covers(access, path);

	free(path);
	if (access->share && query->scope == BY_PATH && !is_covered)
		return web_backend_error(EXIT_NO_SUCH, "the path is not in a folder of this page");
	for (const char *const *key = query->parameters; *key; key++) {
		json_t *value = json_object_get(request, *key);

		if (value && json_object_set(parameters, *key, value) < 0)
			return NULL;
	}
	return query->answer(&(struct asking){backend, access, query->name, parameters});
}
