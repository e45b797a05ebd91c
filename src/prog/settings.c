// SPDX-License-Identifier: MIT
/* settings.c - see settings.h */
#include "prog/settings.h"
#include "prog/client.h"
#include "prog/show.h"
#include "sys/conf.h"
#include <unistd.h>

enum exits settings_set(const struct paths *p, const char *key, const char *value)
{
	char why[CONF_WHY];
	enum err e = conf_set(p->config, key, value, why, sizeof(why));

	if (!e)
		return EXIT_DONE;
	return client_fail(e == ERR_NOENT || e == ERR_INVAL ? EXIT_USAGE : EXIT_FAILED, "%s", why);
}

static void show_problem(void *arg, unsigned line, const char *text)
{
	const char *file = arg;

	if (line)
		(void)fprintf(stderr, "%s:%u: %s\n", file, line, text);
	else
		(void)fprintf(stderr, "%s\n", text); /* of the file as a whole, which it names */
}

/* A folder may be set up before it is there; if its name was mistyped it never will be. */
static void tell_absent(const struct paths *p, const char *key)
{
	const char *name = key + strlen("folder."), *end = strrchr(key, '.');
	char folder[CONF_TEXT], store_key[CONF_TEXT + 16], store[PATHS_MAX], why[CONF_WHY];

	if (strncmp(key, "folder.", strlen("folder.")) != 0 || end < name)
		return;
	(void)snprintf(folder, sizeof(folder), "%.*s", (int)(end - name), name);
	(void)snprintf(store_key, sizeof(store_key), "folder.%s.store", folder);
	if (conf_get(p->config, store_key, store, sizeof(store), why, sizeof(why)) ||
	    (!store[0] && paths_store(p, folder, store, sizeof(store))))
		return;
	if (access(store, F_OK) < 0)
		(void)fprintf(
			stderr,
			"there is no folder \"%s\" on this device yet: this is for when it is "
			"created or joined by that name\n",
			folder);
}

enum exits settings_config(const char *key, const char *value)
{
	char text[PATHS_MAX], why[CONF_WHY];
	struct paths p;
	struct ctl c;
	enum exits x = client_paths(&p);

	if (x)
		return x;
	if (!key)
		return conf_check(p.config, show_problem, p.config) ? EXIT_USAGE : EXIT_DONE;
	if (!value) {
		if (conf_get(p.config, key, text, sizeof(text), why, sizeof(why)))
			return client_fail(EXIT_USAGE, "%s", why);
		(void)puts(text);
		return EXIT_DONE;
	}
	x = settings_set(&p, key, value);
	if (!x)
		tell_absent(&p, key);
	if (x || ctl_connect(p.socket, &c))
		return x;
	if (conf_is_live(key))
		x = client_ask(&c, "reload", NULL, -1, NULL);
	else
		(void)fputs("the running daemon takes it over with: peerfs daemon restart\n",
			    stderr);
	ctl_close(&c);
	return x;
}

/* ---- of folders that are open ---- */

struct keys {
	const char *const *names, *const *values; /* a value that is NULL stays */
	size_t count;
};

/* What they are afterwards goes into o. */
static enum exits set_in(const struct paths *p, const char *folder, const struct keys *k, json_t *o)
{
	char key[2 * CONF_TEXT], value[CONF_TEXT], why[CONF_WHY];
	enum exits x = EXIT_DONE;

	for (size_t n = 0; n < k->count && !x; n++) {
		(void)snprintf(key, sizeof(key), "folder.%s.%s", folder, k->names[n]);
		x = k->values[n] ? settings_set(p, key, k->values[n]) : EXIT_DONE;
		if (conf_get(p->config, key, value, sizeof(value), why, sizeof(why)))
			value[0] = 0;
		(void)json_object_set_new(o, k->names[n], json_string(value));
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
			show_keys(o, k);
		(void)json_array_append_new(json_object_get(all, "folders"), o);
	}
	const enum exits taken = names ? client_once(false, "reload", NULL, NULL) : x;

	if (!x && json)
		show_json(all);
	json_decref(all);
	json_decref(names);
	return x ? x : taken;
}

enum exits settings_limit(const char *folder, const char *const values[LIMITS], bool json)
{
	static const char *const names[LIMITS] = {"up", "down", "lan_up", "lan_down",
						  "limit_hours"};

	return set_live(folder, &(struct keys){names, values, LIMITS}, json);
}

enum exits settings_pause(const char *folder, bool paused, bool json)
{
	const char *const name = "paused", *const value = paused ? "yes" : "no";

	return set_live(folder, &(struct keys){&name, &value, 1}, json);
}
