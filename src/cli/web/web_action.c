// SPDX-License-Identifier: MIT
/*
 * web_action.c - the operations of the page that change something
 *
 * An action runs the peerfs command that a user would type.  The page therefore has the command's
 * checks and messages, and reports success only if the command does.  No shell is involved, and a
 * parameter can become only the value of a fixed option, or an argument after "--".
 */
#include "cli/web/web_action.h"
#include "base/text.h"
#include "cli/members/qr.h"
#include "cli/web/web_job.h"
#include "cli/web/web_overview.h"
#include "cli/web/web_stale.h"
#include "cli/web/web_text.h"
#include "os/field.h"

#define WORDS_MAX 9
#define JOBS "create join pair" /* the actions that run as in web_job.h */

/* A word may end in "$NAME", which stands for that parameter.  Its value is in hexadecimal.
 * A word that starts with "?--NAME" is left out unless the request has that parameter. */
static const struct action {
	const char *name;
	const char *words[WORDS_MAX + 1];
	json_t *(*check)(const struct web_backend *backend, const json_t *request); /* or NULL */
} actions[] = {
	{"pin", {"pin", "--", "$path"}, NULL},
	{"unpin", {"unpin", "--", "$path"}, NULL},
	{"evict", {"evict", "?--checked", "--", "$path"}, NULL},
	{"restore", {"restore", "--at=$at", "--", "$path"}, NULL},
	{"undelete", {"restore", "--", "$path"}, web_stale_check_undelete},
	{"resolve", {"resolve", "--keep=$keep", "--", "$path"}, web_stale_check_resolve},
	{"accept", {"accept", "--", "$device", "$folder"}, web_stale_check_accept},
	{"reject", {"reject", "--yes", "--", "$device", "$folder"}, web_stale_check_reject},
	{"invite", {"invite", "--print", "--role=$role", "--", "$folder"}, NULL},
	{"uninvite", {"invite", "--revoke", "--", "$folder"}, NULL},
	{"role", {"role", "--", "$device", "$role", "$folder"}, NULL},
	{"revoke", {"revoke", "--yes", "--", "$device", "$folder"}, NULL},
	{"keep", {"keep", "--", "$path", "$what"}, NULL},
	{"pause", {"pause", "--", "$folder"}, NULL},
	{"resume", {"resume", "--", "$folder"}, NULL},
	{"autostart", {"autostart", "--", "on"}, NULL},
	{"merge", {"resolve", "--merge", "--", "$path"}, web_stale_check_resolve},
	{"merge_preview",
	 {"resolve", "--json", "--merge", "--dry-run", "--", "$path"},
	 web_stale_check_resolve},
	{"create",
	 {"create", "--json", "?--keep", "?--on-demand", "?--adopt", "--", "$folder", "$path"},
	 NULL},
	{"join",
	 {"join", "--json", "--file=-", "?--at=$at", "?--keep", "?--on-demand", "?--adopt", "--",
	  "$path"},
	 NULL},
	{"pair", {"invite", "--json", "--role=$role", "--", "$folder"}, NULL},
};

static const struct action *find(const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(actions); i++)
		if (strcmp(actions[i].name, name) == 0)
			return &actions[i];
	return NULL;
}

bool web_action_exists(const char *name)
{
	return find(name);
}

/* Return a word with its parameter filled in, or NULL if the request has no valid one. */
static json_t *expand(const char *word, const json_t *request)
{
	const char *mark = strchr(word, '$');
	json_t *result = NULL;
	char *text;

	if (!mark)
		return json_string(word);
	char *value = web_text_from_hex(json_object_get(request, mark + 1));
	const bool is_valid =
		value && (strcmp(mark, "$path") == 0 ? value[0] == '/' : value[0] != 0);

	if (is_valid && asprintf(&text, "%.*s%s", (int)(mark - word), word, value) >= 0) {
		result = json_string_nocheck(text);
		free(text);
	}
	free(value);
	return result;
}

static bool has_option(const json_t *request, const char *option)
{
	const char *mark = strchr(option, '$');

	return mark ? field_text(request, mark + 1)[0] != 0 : field_flag(request, option);
}

json_t *web_action_arguments(const char *name, const json_t *request)
{
	const struct action *action = find(name);

	if (!action)
		return NULL;
	json_auto_t *arguments = json_array();

	for (const char *const *word = action->words; *word; word++) {
		const bool is_optional = **word == '?';

		if (is_optional && !has_option(request, *word + strlen("?--")))
			continue;
		if (json_array_append_new(arguments, expand(*word + is_optional, request)) < 0)
			return NULL;
	}
	return json_incref(arguments);
}

json_t *web_action_run(const struct web_backend *backend, const char *name, const json_t *request)
{
	json_auto_t *arguments = web_action_arguments(name, request);

	if (!arguments)
		return web_backend_error(EXIT_USAGE, "a parameter of \"%s\" is missing or invalid",
					 name);
	const struct action *action = find(name);
	json_t *result = action && action->check ? action->check(backend, request) : NULL;

	/* The code for "join" is its input, because other users can read arguments. */
	if (!result && text_is_one_of(bytes_text(name), JOBS))
		result = web_job_start(
			arguments, strcmp(name, "pair") == 0 ? NULL : field_text(request, "code"));
	else if (!result)
		result = web_backend_run(backend, arguments);
	const json_t *merged =
		json_array_get(json_object_get(json_object_get(result, "printed"), "merged"), 0);

	if (merged) {
		field_set(result, "lines", json_incref(json_object_get(merged, "text")));
		(void)json_object_del(result, "printed");
	}
	const char *line = json_string_value(json_array_get(json_object_get(result, "output"), 0));

	web_overview_invalidate();
	if (line && strcmp(name, "invite") == 0)
		field_set(result, "qr", qr_rows(line));
	return result;
}
