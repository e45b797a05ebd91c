// SPDX-License-Identifier: MIT
/* config_show.c - "peerfs config list", "get" and "check" */
#include "cli/config_show.h"
#include "base/escape.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/term/output.h"
#include "config/conf.h"
#include <unistd.h>

static enum exits load(struct paths *p, struct conf *ret)
{
	char why[CONF_WHY];
	const enum exits x = client_paths(p);

	if (x)
		return x;
	return conf_load(p->config, ret, why, sizeof(why)) ? client_fail(EXIT_USAGE, "%s", why)
							   : EXIT_DONE;
}

/* JSON cannot hold a path that is not UTF-8, so such text is escaped. */
static json_t *json_of(const char *text)
{
	char escaped[4 * PATHS_MAX];

	if (client_is_utf8(text))
		return json_string(text);
	(void)escape_text(bytes_text(text), escaped, sizeof(escaped));
	return json_string(escaped);
}

/* ---- list ---- */

struct listing {
	const struct conf *conf;
	const char *folder; /* NULL for the keys of the device */
	json_t *settings;
};

static void list_key(void *arg, const struct conf_key_info *info)
{
	struct listing *l = arg;
	char key[CONF_TEXT], why[CONF_WHY];
	struct conf_setting setting;

	if ((strcmp(info->section, "folder") == 0) != (l->folder != NULL))
		return;
	(void)snprintf(key, sizeof(key), "%s.%s%s%s", info->section, l->folder ? l->folder : "",
		       l->folder ? "." : "", info->name);
	if (!conf_lookup(l->conf, key, &setting, why, sizeof(why)))
		return;
	if (!output_is_json()) {
		output_say("%s =%s%s%s", key, setting.value[0] ? " " : "", setting.value,
			   setting.is_given ? "" : "  # default");
		return;
	}
	(void)json_array_append_new(l->settings, json_pack("{s:o, s:o, s:b}", "key", json_of(key),
							   "value", json_of(setting.value),
							   "default", !setting.is_given));
}

static bool list_if_unconfigured(void *arg, const struct located *folder)
{
	struct listing *l = arg;

	if (conf_folder(l->conf, folder->name))
		return false;
	l->folder = folder->name;
	conf_each_key(list_key, l);
	return false;
}

enum exits config_show_all(void)
{
	static struct paths p; /* too large for the stack */
	struct conf conf = {0};
	const enum exits x = load(&p, &conf);

	if (x)
		return x;
	struct listing l = {.conf = &conf, .settings = json_array()};

	conf_each_key(list_key, &l);
	for (size_t k = 0; k < conf.folder_count; k++) {
		l.folder = conf.folders[k].name;
		conf_each_key(list_key, &l);
	}
	(void)locate_each(list_if_unconfigured, &l);
	output_set_text("file", p.config);
	output_set("settings", l.settings);
	conf_free(&conf);
	return EXIT_DONE;
}

/* ---- get ---- */

static enum exits show_value(const struct conf *conf, const char *key)
{
	char why[CONF_WHY];
	struct conf_setting setting;
	struct located folder;

	if (!conf_lookup(conf, key, &setting, why, sizeof(why)))
		return client_fail(EXIT_USAGE, "%s", why);
	if (setting.folder[0] && !conf_folder(conf, setting.folder) &&
	    !locate_by_name(setting.folder, &folder))
		return client_fail(EXIT_USAGE,
				   "cannot get %s: there is no folder \"%s\" on this computer. "
				   "Run: peerfs config list",
				   key, setting.folder);
	output_set_text("key", key);
	output_set_text("value", setting.value);
	output_set("default", json_boolean(!setting.is_given));
	if (output_is_json())
		return EXIT_DONE;
	if (isatty(STDOUT_FILENO))
		output_say("%s", setting.value);
	else
		(void)puts(setting.value); /* a script needs the exact bytes */
	return EXIT_DONE;
}

enum exits config_show_value(const char *key)
{
	static struct paths p; /* too large for the stack */
	struct conf conf = {0};
	enum exits x = load(&p, &conf);

	if (x)
		return x;
	x = show_value(&conf, key);
	conf_free(&conf);
	return x;
}

/* ---- check ---- */

struct checking {
	const char *file;
	json_t *problems;
};

static void show_finding(struct checking *c, enum exits code, unsigned line, const char *text)
{
	(void)json_array_append_new(c->problems,
				    json_pack("{s:i, s:s, s:o}", "line", (int)line, "severity",
					      code ? "error" : "warning", "text", json_of(text)));
	if (line)
		(void)client_fail(code, "%s:%u: %s", c->file, line, text);
	else
		(void)client_fail(code, "%s", text);
}

static void show_problem(void *arg, unsigned line, const char *text)
{
	show_finding(arg, EXIT_USAGE, line, text);
}

static void show_warning(void *arg, unsigned line, const char *text)
{
	show_finding(arg, EXIT_DONE, line, text);
}

enum exits config_show_problems(void)
{
	struct paths p;
	const enum exits x = client_paths(&p);

	if (x)
		return x;
	struct checking c = {.file = p.config, .problems = json_array()};
	const unsigned problems =
		conf_check(p.config, &(struct conf_listener){show_problem, show_warning, &c});

	output_set_text("file", p.config);
	output_set("problems", c.problems);
	return problems ? EXIT_USAGE : EXIT_DONE;
}
