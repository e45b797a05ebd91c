// SPDX-License-Identifier: MIT
/* settings.c - see settings.h */
#include "cli/client/settings.h"
#include "cli/client/borrow.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/term/output.h"
#include "config/conf.h"
#include "os/field.h"

enum exits settings_set(const struct paths *p, const char *key, const char *value)
{
	char why[CONF_WHY];
	enum err e = conf_set(p->config, key, value, why, sizeof(why));

	while (e == ERR_NOSPC && borrow_space(p))
		e = conf_set(p->config, key, value, why, sizeof(why));
	if (!e)
		return EXIT_DONE;
	return client_fail(e == ERR_NOENT || e == ERR_INVAL ? EXIT_USAGE : EXIT_FAILED, "%s", why);
}

static void set_unless_given(const struct paths *p, const char *name, const char *last,
			     const char *value, const char *otherwise)
{
	char key[2 * CONF_TEXT], why[CONF_WHY];
	struct conf_setting setting;
	struct conf conf = {0};

	(void)snprintf(key, sizeof(key), "folder.%s.%s", name, last);
	const bool is_given = !conf_load(p->config, &conf, why, sizeof(why)) &&
			      conf_lookup(&conf, key, &setting, why, sizeof(why)) &&
			      setting.is_given;

	conf_free(&conf);
	if (!is_given && conf_set(p->config, key, value, why, sizeof(why)))
		output_warn("cannot save a setting of \"%s\", so it will %s: %s. Run: peerfs "
			    "config set %s %s",
			    name, otherwise, why, output_quote(key), value);
}

void settings_new_folder(const struct paths *p, const char *name, const json_t *answer)
{
	if (field_flag(answer, "returned")) /* Such a device keeps its settings. */
		return;
	set_unless_given(p, name, "brake", "warn", "hold back mass changes after the next start");
	set_unless_given(p, name, "protect_locked", "yes", "not protect locked files");
}

/* ---- of folders that are open ---- */

struct keys {
	const char *const *names, *const *values; /* a value that is NULL stays */
	size_t count;
	void (*show)(const json_t *o, const struct keys *k);
};

/* Check all values first, so that a mistake in one changes nothing. */
static enum exits validate(const char *folder, const struct keys *k)
{
	char key[2 * CONF_TEXT], normal[PATHS_MAX], why[CONF_WHY];

	for (size_t n = 0; n < k->count; n++) {
		(void)snprintf(key, sizeof(key), "folder.%s.%s", folder, k->names[n]);
		if (k->values[n] && conf_validate(key, k->values[n], normal, why, sizeof(why)))
			return client_fail(EXIT_USAGE, "%s", why);
	}
	return EXIT_DONE;
}

/* What they are afterwards goes into o. */
static NOINLINE enum exits set_in(const struct paths *p, const char *folder, const struct keys *k,
				  json_t *o)
{
	char key[2 * CONF_TEXT], value[CONF_TEXT], why[CONF_WHY];
	enum exits x = validate(folder, k);

	for (size_t n = 0; n < k->count && !x; n++) {
		(void)snprintf(key, sizeof(key), "folder.%s.%s", folder, k->names[n]);
		x = k->values[n] ? settings_set(p, key, k->values[n]) : EXIT_DONE;
		if (conf_get(p->config, key, value, sizeof(value), why, sizeof(why)))
			value[0] = 0;
		field_set_text(o, k->names[n], value);
	}
	return x;
}

static void show_keys(const json_t *o, const struct keys *k)
{
	client_put(stdout, bytes_text(json_string_value(json_object_get(o, "name"))));
	for (size_t n = 0; n < k->count; n++) {
		const char *value = json_string_value(json_object_get(o, k->names[n]));

		(void)printf("%s %s %s", n ? "," : ":", k->names[n],
			     value && value[0] && strcmp(value, "0") != 0 ? value : "any");
	}
	(void)putchar('\n');
}

static bool is_read_only_recovery(const char *folder)
{
	json_t *answer = locate_ask_daemon("bucket_status"), *entry;
	bool is = false;
	size_t i;

	json_array_foreach(json_object_get(answer, "folders"), i, entry)
	{
		is |= field_is(entry, "name", folder) &&
		      field_flag(json_object_get(entry, "bucket"), "read_only");
	}
	json_decref(answer);
	return is;
}

static void show_paused(const json_t *o, const struct keys *k)
{
	const char *folder = json_string_value(json_object_get(o, "name"));

	if (strcmp(k->values[0], "yes") == 0)
		output_say("paused \"%s\". To reconnect, run: peerfs resume %s", folder,
			   output_quote(folder));
	else if (is_read_only_recovery(folder))
		output_warn("\"%s\" stays paused: it was recovered with --read-only", folder);
	else
		output_say("resumed \"%s\"", folder);
}

static enum exits set_live(const char *folder, const struct keys *k, bool json)
{
	json_t *names = NULL, *name, *all = json_pack("{s:[]}", "folders");
	struct paths p;
	size_t n;
	enum exits x = client_paths(&p);

	if (!x)
		x = client_folders(folder, &names);
	json_array_foreach(x ? NULL : names, n, name)
	{
		json_t *o = json_pack("{s:O}", "name", name);

		x = set_in(&p, json_string_value(name), k, o);
		if (!x && !json)
			k->show(o, k);
		(void)json_array_append_new(json_object_get(all, "folders"), o);
		if (x)
			break;
	}
	const enum exits taken = names ? client_once(false, "reload", NULL, NULL) : x;

	if (!x && json)
		output_document(all);
	json_decref(all);
	json_decref(names);
	return x ? x : taken;
}

enum exits settings_limit(const char *folder, const char *const values[LIMITS], bool json)
{
	static const char *const names[LIMITS] = {"up", "down", "lan_up", "lan_down",
						  "limit_hours"};

	return set_live(folder, &(struct keys){names, values, LIMITS, show_keys}, json);
}

enum exits settings_pause(const char *folder, bool paused, bool json)
{
	const char *const name = "paused", *const value = paused ? "yes" : "no";

	return set_live(folder, &(struct keys){&name, &value, 1, show_paused}, json);
}
