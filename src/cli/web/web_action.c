// SPDX-License-Identifier: MIT
/*
 * web_action.c - the operations of the page that change something
 *
 * An action runs the peerfs command that a user would type.  The page therefore has the command's
 * checks and messages, and reports success only if the command does.  No shell is involved, and a
 * parameter can become only the value of a fixed option, or an argument after "--".
 */
#include "cli/web/web_action.h"
#include "base/cleanup.h"
#include "base/text.h"
#include "cli/members/qr.h"
#include "cli/web/web_job.h"
#include "cli/web/web_overview.h"
#include "cli/web/web_stale.h"
#include "cli/web/web_text.h"
#include "os/field.h"

#define WORDS_MAX 9

/* A word may contain "$NAME", which stands for that parameter.  Its value is in hexadecimal.
 * A word that starts with "?" is left out unless the request has its parameter, or the flag that
 * the option names.  For "$folder...", the parameter may also be a list. */
static const struct action {
	const char *name;
	const char *words[WORDS_MAX + 1];
	json_t *(*check)(const struct web_backend *backend, const json_t *request); /* or NULL */
} actions[] = {
	{"pin", {"pin", "--", "$path"}, NULL},
	{"unpin", {"unpin", "--", "$path"}, NULL},
	{"evict", {"evict", "?--checked", "--", "$path"}, NULL},
	{"share_local", {"ignore", "apply", "--yes", "--", "$path"}, NULL},
	{"restore_personal", {"restore", "--at=$time", "--from=$from", "--", "$path"}, NULL},
	{"resolve", {"resolve", "--keep=$keep", "--", "$path"}, web_stale_check_resolve},
	{"accept", {"accept", "--", "$device", "$folder"}, web_stale_check_accept},
	{"reject", {"reject", "--yes", "--", "$device", "$folder"}, web_stale_check_reject},
	{"invite", {"invite", "--print", "?--own", "?--role=$role", "--", "$folder..."}, NULL},
	{"uninvite", {"invite", "--revoke", "--", "$folder..."}, NULL},
	{"offer", {"invite", "--to=id/$device", "--", "$folder..."}, NULL},
	{"role", {"role", "--", "$device", "$role", "$folder"}, NULL},
	{"until", {"until", "--", "$device", "$date", "$folder"}, NULL},
	{"label", {"label", "--", "$device", "$person"}, NULL},
	{"unlabel", {"label", "--", "$device", ""}, NULL},
	{"own_get", {"own", "--json", "--"}, NULL},
	{"own_set", {"own", "--", "$device", "$answer"}, NULL},
	{"keep", {"keep", "--", "$path", "$what"}, NULL},
	{"keep_helper", {"keep", "--helper=$device", "--", "$folder", "all"}, NULL},
	{"address_add", {"peers", "add", "--", "$address"}, NULL},
	{"pause", {"pause", "--", "$folder"}, NULL},
	{"resume", {"resume", "--", "$folder"}, NULL},
	{"merge", {"resolve", "--merge", "--", "$path"}, web_stale_check_resolve},
	{"merge_preview",
	 {"resolve", "--json", "--merge", "--dry-run", "--", "$path"},
	 web_stale_check_resolve},
	/* This is no job, so the key is only in one reply. */
	{"recovery", {"recovery", "--print", "--", "$folder"}, NULL},
	{"replace_key", {"recovery", "--print", "--owner", "--replace", "--", "$folder"}, NULL},
	{"replace_paper", {"recovery", "--print", "--paper", "--short", "--replace", "--"}, NULL},
	{"owner_key", {"recovery", "--make-owner=$key", "--", "$folder"}, NULL},
	{"dht_set", {"config", "set", "--", "device.dht", "$answer"}, NULL},
	{"cache_get", {"config", "--json", "get", "--", "folder.$folder.cache_size"}, NULL},
	{"cache_set", {"config", "set", "--", "folder.$folder.cache_size", "$size"}, NULL},
	{"cache_unset", {"config", "unset", "--", "folder.$folder.cache_size"}, NULL},
	{"history_get", {"config", "--json", "get", "--", "folder.$folder.keep_versions"}, NULL},
	{"history_set", {"config", "set", "--", "folder.$folder.keep_versions", "$length"}, NULL},
	{"history_preview",
	 {"gc", "--json", "--dry-run", "--older-than=$length", "--", "$folder"},
	 NULL},
	{"limit_get", {"limit", "--json", "--", "$folder"}, NULL},
	{"limit_set",
	 {"limit", "--up=$up", "--down=$down", "--lan-up=$lan_up", "--lan-down=$lan_down", "--",
	  "$folder"},
	 NULL},
};

/* The actions that ask as on a terminal.  None has an option that answers a question. */
static const struct action dialogs[] = {
	{"create", {"create", "?--like=$like", "--", "$folder", "$path"}, NULL},
	{"join", {"join", "--file=-", "?--at=$at", "--", "?$path"}, NULL},
	{"recover", {"recovery", "--restore", "--at=$at", "--", "?$path"}, NULL},
	/* Replacing a paper needs its words as input, or "replace". */
	{"paper", {"recovery", "--print", "--paper", "?--replace", "--"}, NULL},
	/* Its input is the words of the present owner key, if there is one. */
	{"owner_print", {"recovery", "--print", "--owner", "--", "$folder"}, NULL},
	{"start_daemon", {"daemon", "start", "--"}, NULL},
	{"invite",
	 {"invite", "--print", "--role=$role", "?--for=$person", "--", "$folder..."},
	 NULL},
	{"offer", {"invite", "--to=id/$device", "--", "$folder..."}, NULL},
	{"invite_guest",
	 {"invite", "--print", "--for=$person", "?--until=$date", "--role=$role", "--", "$path"},
	 NULL},
	{"promote", {"invite", "--to=$person", "--with-history", "--", "$folder"}, NULL},
	{"pair", {"invite", "?--own", "?--role=$role", "?--for=$person", "--", "$folder..."}, NULL},
	{"keep", {"keep", "--", "$path", "$what"}, NULL},
	{"evict_unused", {"evict", "--unused", "--", "$path"}, NULL},
	{"share_local", {"ignore", "apply", "--", "$path"}, NULL},
	{"revoke", {"revoke", "--", "$device", "?$folder"}, NULL},
	{"retire", {"retire", "--", "$device", "?$folder"}, NULL},
	{"leave", {"leave", "?--keep-files", "?--force", "--", "$folder"}, NULL},
};

static const struct action *find(const char *name, bool asks)
{
	const struct action *table = asks ? dialogs : actions;
	const size_t count = asks ? ARRAY_LEN(dialogs) : ARRAY_LEN(actions);

	for (size_t i = 0; i < count; i++)
		if (strcmp(table[i].name, name) == 0)
			return &table[i];
	return NULL;
}

bool web_action_exists(const char *name)
{
	return find(name, false) || find(name, true);
}

/* Return a word with its parameter filled in, or NULL if the request has no valid one. */
static json_t *expand(const char *word, const json_t *request)
{
	const char *mark = strchr(word, '$');
	json_t *result = NULL;
	char *text;

	if (!mark)
		return json_string(word);
	const char *suffix = strchrnul(mark, '.');
	char key[16];

	(void)snprintf(key, sizeof(key), "%.*s", (int)(suffix - mark - 1), mark + 1);
	char *value = web_text_from_hex(json_object_get(request, key));
	const bool is_valid =
		value && (strcmp(mark, "$path") == 0 ? value[0] == '/' : value[0] != 0);

	if (is_valid && asprintf(&text, "%.*s%s%s", (int)(mark - word), word, value, suffix) >= 0) {
		result = json_string_nocheck(text);
		free(text);
	}
	free(value);
	return result;
}

/* Append one folder or a list of them.  Returns false unless there is one, and all are valid. */
static bool append_folders(json_t *arguments, const json_t *request)
{
	json_t *list = json_object_get(request, "folder");
	json_auto_t *values = json_is_array(list) ? json_incref(list) : json_pack("[O]", list);

	for (size_t i = 0; i < json_array_size(values); i++) {
		auto_free char *value = web_text_from_hex(json_array_get(values, i));

		if (!value || !value[0])
			return false;
		if (json_array_append_new(arguments, json_string_nocheck(value)) < 0)
			return false;
	}
	return json_array_size(values) > 0;
}

static bool is_requested(const json_t *request, const char *word)
{
	const char *mark = strchr(word, '$');

	return mark ? field_text(request, mark + 1)[0] != 0
		    : field_flag(request, word + strlen("--"));
}

static bool append_word(json_t *arguments, const char *word, const json_t *request)
{
	const bool is_optional = word[0] == '?';

	word += is_optional;
	if (is_optional && !is_requested(request, word))
		return true;
	if (strcmp(word, "$folder...") == 0)
		return append_folders(arguments, request);
	return json_array_append_new(arguments, expand(word, request)) == 0;
}

json_t *web_action_arguments(const char *name, const json_t *request)
{
	const struct action *action = find(name, field_flag(request, "questions"));

	if (!action)
		return NULL;
	json_auto_t *arguments = json_array();

	for (const char *const *word = action->words; *word; word++)
		if (!append_word(arguments, *word, request))
			return NULL;
	return json_incref(arguments);
}

static json_t *run(const struct web_backend *backend, const char *name, const json_t *request,
		   const json_t *arguments)
{
	if (field_flag(request, "questions"))
		return web_job_start_dialog(arguments, field_text(request, "code"),
					    field_text(request, "title"));
	const struct action *action = find(name, false);
	json_t *result = action && action->check ? action->check(backend, request) : NULL;

	if (!result)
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

json_t *web_action_run(const struct web_backend *backend, const char *name, const json_t *request)
{
	json_auto_t *arguments = web_action_arguments(name, request);

	if (!arguments)
		return web_backend_error(EXIT_USAGE, "a field is empty or invalid. Check the names "
						     "and directories that you have entered.");
	json_t *result = run(backend, name, request, arguments);

	(void)json_object_set(result, "arguments", arguments);
	return result;
}
