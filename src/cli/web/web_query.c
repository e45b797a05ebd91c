// SPDX-License-Identifier: MIT
/*
 * web_query.c - the operations of the page that only read
 *
 * Each calls one control method, and passes on only the parameters that its row names.  The daemon
 * checks their values.
 */
#include "cli/web/web_query.h"
#include "cli/status/show.h"
#include "cli/web/web_overview.h"
#include "cli/web/web_stale.h"
#include "os/field.h"

#define CONFLICTS_MAX 50 /* in one answer */

struct query {
	const char *name;
	json_t *(*answer)(const struct web_backend *backend, const char *name, json_t *parameters);
	const char *parameters[4];
};

static json_t *forward(const struct web_backend *backend, const char *name, json_t *parameters)
{
	return web_backend_ask(backend, name, json_incref(parameters));
}

static json_t *overview(const struct web_backend *backend, const char *name, json_t *parameters)
{
	(void)name;
	return web_overview_get(backend, field_flag(parameters, "first_paint"));
}

/* List a page of the conflicts of one folder, with their descriptions and fingerprints. */
static json_t *conflicts(const struct web_backend *backend, const char *name, json_t *parameters)
{
	json_t *answer = web_backend_ask(backend, name, NULL), *conflict;
	const uint64_t skip = field_number(parameters, "skip");
	json_int_t total = 0;
	size_t i;

	if (json_object_get(answer, "error"))
		return answer;
	const json_t *list = json_object_get(answer, "conflicts");
	json_t *page = json_array();

	json_array_foreach(list, i, conflict)
	{
		if (!field_is(conflict, "folder", field_text(parameters, "folder")) ||
		    (uint64_t)total++ < skip || json_array_size(page) == CONFLICTS_MAX)
			continue;
		json_t *copy = json_copy(conflict); /* later fingerprints need the original */

		field_set_text(copy, "what", show_conflict_text(conflict));
		field_set(copy, "fingerprint", web_stale_conflict_fingerprint(list, conflict));
		(void)json_array_append_new(page, copy);
	}
	json_decref(answer);
	return json_pack("{s:o, s:I}", "conflicts", page, "total", total);
}

/* Read a version as text.  Its bytes reach the browser only inside a JSON string. */
static json_t *contents(const struct web_backend *backend, const char *name, json_t *parameters)
{
	json_t *answer = web_backend_read(backend, json_incref(parameters));
	const json_t *lines = json_object_get(answer, "lines");

	(void)name;
	if (strlen(field_text(answer, "lines")) == json_string_length(lines))
		return answer;
	json_decref(answer);
	return web_backend_error(EXIT_FALSE, "the file is not text");
}

static const struct query queries[] = {
	{"overview", overview, {"first_paint"}},
	{"list", forward, {"path_hex", "after_hex", "prefix_hex"}},
	{"why", forward, {"path_hex"}},
	{"versions", forward, {"path_hex"}},
	{"conflicts", conflicts, {"folder", "skip"}},
	{"contents", contents, {"path_hex", "inode", "version"}},
};

static const struct query *find(const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(queries); i++)
		if (strcmp(queries[i].name, name) == 0)
			return &queries[i];
	return NULL;
}

bool web_query_exists(const char *name)
{
	return find(name);
}

json_t *web_query_answer(const struct web_backend *backend, const char *name, const json_t *request)
{
	const struct query *query = find(name);
	json_auto_t *parameters = json_object();

	assert(query);
	for (const char *const *key = query->parameters; *key; key++)
		(void)json_object_set(parameters, *key, json_object_get(request, *key));
	json_t *answer = query->answer(backend, name, parameters);

	return answer;
}
