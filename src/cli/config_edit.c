// SPDX-License-Identifier: MIT
/* config_edit.c - "peerfs config set" and "unset" */
#include "cli/config_edit.h"
#include "cli/client/client.h"
#include "cli/client/settings.h"
#include "cli/companions/supervisor.h"
#include "cli/members/rename.h"
#include "cli/mounts/offer_hook.h"
#include "cli/term/output.h"
#include "config/conf.h"
#include "store/files.h"
#include <sys/stat.h>

#define FOLDER_PREFIX "folder."

struct change {
	const struct paths *paths;
	const char *key;
	const char *value; /* in normal form; NULL removes the key */
	struct conf before; /* empty if the file has problems */
	struct conf_setting old; /* for a whole section, only the folder is set */
	bool is_section;
};

/* ---- stores ---- */

/* Write the directory that a value of the key "store" stands for to ret. */
static void store_dir(const struct change *c, const char *value, char ret[PATHS_MAX])
{
	if (value && value[0])
		(void)snprintf(ret, PATHS_MAX, "%s", value);
	else if (paths_store(c->paths, c->old.folder, ret, PATHS_MAX))
		ret[0] = 0;
}

static void current_store(const struct change *c, const struct conf *conf, char ret[PATHS_MAX])
{
	const struct conf_folder *folder = conf_folder(conf, c->old.folder);

	store_dir(c, folder ? folder->store : NULL, ret);
}

static bool is_same_dir(const char *a, const char *b)
{
	struct stat first, second;

	return strcmp(a, b) == 0 ||
	       (stat(a, &first) == 0 && stat(b, &second) == 0 && first.st_dev == second.st_dev &&
		first.st_ino == second.st_ino);
}

static enum exits protect_store(const struct change *c)
{
	char from[PATHS_MAX], to[PATHS_MAX];

	if (!c->is_section && strcmp(c->old.name, "store") != 0)
		return EXIT_DONE;
	current_store(c, &c->before, from);
	store_dir(c, c->value, to);
	if (is_same_dir(from, to))
		return EXIT_DONE;
	if (files_are_in(from))
		return client_fail(
			EXIT_REFUSED,
			"cannot %s %s: the store of \"%s\" is in %s, and would no longer be found. "
			"Run: peerfs store move %s %s",
			c->value ? "set" : "unset", c->key, c->old.folder, from,
			output_quote(c->old.folder), output_quote(to));
	const struct conf_folder *folder = conf_folder(&c->before, c->old.folder);

	/* A folder that was mounted exists, although the disk with its store may be absent. */
	if (folder && folder->store[0] && folder->mount[0] && !files_are_in(to))
		output_warn("there is no store in %s or in %s. If the disk is only absent, undo "
			    "this with: peerfs config set folder.%s.store %s",
			    from, to, c->old.folder, output_quote(from));
	return EXIT_DONE;
}

/* A folder may be configured before it exists, but its name may also be mistyped. */
static void warn_if_absent(const struct change *c, const struct conf *after)
{
	char store[PATHS_MAX];

	current_store(c, after, store);
	if (!files_are_in(store))
		output_warn("there is no folder \"%s\" on this computer yet. The setting applies "
			    "once you create or join it",
			    c->old.folder);
}

/* ---- the daemon ---- */

#define OLD_VALUE "the running daemon still uses the old value. Run: "

static void say_how_to_apply(const struct change *c)
{
	const char *folder = output_quote(c->old.folder);

	switch (conf_when_applies(c->key)) {
	case CONF_AT_ONCE:
	case CONF_AT_RESTART:
		output_warn(OLD_VALUE "peerfs daemon restart");
		break;
	case CONF_AT_MOUNT:
		output_warn("this applies from the next mount on. Run: peerfs umount %s && peerfs "
			    "mount %s",
			    folder, folder);
		break;
	case CONF_AT_RESTART_AND_MOUNT:
		output_warn(OLD_VALUE
			    "peerfs daemon restart && peerfs umount %s && peerfs mount %s",
			    folder, folder);
		break;
	case CONF_AT_START:
		output_warn(OLD_VALUE "peerfs daemon stop && peerfs daemon start");
		break;
	}
}

static enum exits update_daemon(const struct change *c, const struct conf *after)
{
	struct ctl daemon;

	if (client_check_age(c->paths))
		return EXIT_VERSION;
	if (ctl_connect(c->paths->socket, &daemon)) {
		output_set("restart_needed", json_false());
		return EXIT_DONE;
	}
	const bool applied = conf_when_applies(c->key) == CONF_AT_ONCE;
	const enum exits x = applied ? client_ask(&daemon, "reload", NULL, -1, NULL) : EXIT_DONE;

	if (!x && strcmp(c->key, "device.name") == 0)
		(void)rename_check(&daemon, after->name, EXIT_DONE);
	ctl_close(&daemon);
	if (!x && strcmp(c->key, OFFER_HOOK_KEY) == 0)
		offer_hook_start(c->paths);
	if (!x && strcmp(c->key, CONF_DHT_KEY) == 0)
		supervisor_wake(c->paths);
	/* COMPAT(0.11.0): an older daemon cannot even restart while the file has a key that it does
	 * not know. */
	if (x == EXIT_USAGE && c->value && !c->old.is_given &&
	    !settings_set(c->paths, c->key, NULL))
		output_warn("nothing was changed, because the daemon is older than this command. "
			    "First run: peerfs daemon restart");
	output_set("restart_needed", json_boolean(x || !applied));
	if (!applied)
		say_how_to_apply(c);
	return x;
}

/* ---- changing ---- */

static enum exits report_change(const struct change *c)
{
	char why[CONF_WHY];
	struct conf after;
	struct conf_setting now;

	if (conf_load(c->paths->config, &after, why, sizeof(why)))
		return client_fail(EXIT_FAILED, "%s", why);
	output_set_text("key", c->key);
	if (!c->is_section && conf_lookup(&after, c->key, &now, why, sizeof(why)))
		output_set_text("value", now.value);
	if (c->value && c->old.folder[0])
		warn_if_absent(c, &after);
	const enum exits x = update_daemon(c, &after);

	conf_free(&after);
	return x;
}

static enum exits make_change(struct change *c, bool is_loaded)
{
	char why[CONF_WHY];
	struct conf_setting *old = &c->old;

	if (!conf_lookup(&c->before, c->key, old, why, sizeof(why))) {
		const bool has_prefix = bytes_prefix(bytes_text(c->key), bytes_text(FOLDER_PREFIX));
		const struct conf_folder *folder =
			has_prefix ? conf_folder(&c->before, c->key + strlen(FOLDER_PREFIX)) : NULL;

		if (c->value || !folder)
			return client_fail(EXIT_USAGE, "%s", why);
		c->is_section = true;
		memcpy(old->folder, folder->name, sizeof(old->folder));
	}
	if (!c->value && !c->is_section && is_loaded && !old->is_given) {
		output_set_text("key", c->key);
		output_set_text("value", old->value);
		output_set("restart_needed", json_false());
		output_warn("%s was not set", c->key);
		return EXIT_DONE;
	}
	enum exits x = protect_store(c);

	if (x)
		return x;
	x = settings_set(c->paths, c->key, c->value);
	return x ? x : report_change(c);
}

static enum exits change(const char *key, const char *value)
{
	char why[CONF_WHY];
	static struct paths paths; /* too large for the stack */
	static struct change c; /* too large for the stack */
	enum exits x = client_paths(&paths);

	if (x)
		return x;
	c = (struct change){.paths = &paths, .key = key, .value = value};
	/* If the file is refused, this change may be the repair.  conf_set() finds out. */
	const bool is_loaded = !conf_load(paths.config, &c.before, why, sizeof(why));

	x = make_change(&c, is_loaded);
	conf_free(&c.before);
	c.value = NULL; /* it points into the caller's stack */
	return x;
}

enum exits config_edit_set(const char *key, const char *value)
{
	char normal[PATHS_MAX], why[CONF_WHY];

	if (conf_validate(key, value, normal, why, sizeof(why)))
		return client_fail(EXIT_USAGE, "%s", why);
	if (conf_is_misleading(key, value))
		return client_fail(
			EXIT_USAGE,
			"cannot set %s to \"%.40s\": the cache cannot be turned off. Write a "
			"small size such as 100M, or \"any\" for no limit",
			key, value);
	if (strcmp(key, "device.total_cache_size") == 0 && !normal[0]) /* "none" */
		return change(key, NULL);
	return change(key, normal);
}

enum exits config_edit_unset(const char *key)
{
	return change(key, NULL);
}
