// SPDX-License-Identifier: MIT
/* locate.c - find a folder of this device by its name or by a path inside it */
#include "cli/client/locate.h"
#include "base/bytes.h"
#include "mount/attach.h"
#include "os/ctl.h"
#include "os/dirlist.h"
#include <errno.h>
#include <limits.h>
#include <sys/stat.h>

typedef bool visitor(void *arg, const struct located *folder);

static bool visit_folder(const char *name, const char *dir, visitor *visit, void *arg)
{
	struct located folder;

	(void)snprintf(folder.name, sizeof(folder.name), "%.*s", CONF_FOLDER_NAME_MAX, name);
	(void)snprintf(folder.dir, sizeof(folder.dir), "%s", dir);
	return visit(arg, &folder);
}

/* Visit the folders that the configuration gives a store or a mount point. */
static bool each_configured(const struct conf *conf, visitor *visit, void *arg)
{
	for (size_t i = 0; i < conf->folder_count; i++) {
		const struct conf_folder *f = &conf->folders[i];

		if ((f->store[0] || f->mount[0]) && visit_folder(f->name, f->mount, visit, arg))
			return true;
	}
	return false;
}

/* Visit the other folders, whose stores are in the default place. */
static bool each_unconfigured(const struct paths *p, const struct conf *conf, visitor *visit,
			      void *arg)
{
	char path[PATHS_MAX];
	auto_dirlist list =
		dirlist_open(AT_FDCWD, paths_store(p, "", path, sizeof(path)) ? "" : path);
	bool found = false;

	while (!found && dirlist_next(&list)) {
		const struct conf_folder *f = conf_folder(conf, list.name);

		if (conf_folder_name_ok(list.name) && !(f && (f->store[0] || f->mount[0])))
			found = visit_folder(list.name, "", visit, arg);
	}
	return found;
}

bool locate_each(visitor *visit, void *arg)
{
	char why[CONF_WHY];
	struct conf conf = {0};
	static struct paths p; /* too large for the stack */

	if (paths_find(&p, why, sizeof(why)))
		return false;
	if (conf_load(p.config, &conf, why, sizeof(why)))
		conf = (struct conf){0};
	const bool found =
		each_configured(&conf, visit, arg) || each_unconfigured(&p, &conf, visit, arg);

	conf_free(&conf);
	return found;
}

static bool is_any_folder(void *arg, const struct located *folder)
{
	(void)arg, (void)folder;
	return true;
}

bool locate_any(void)
{
	return locate_each(is_any_folder, NULL);
}

bool locate_store(const char *name, char ret[PATHS_MAX])
{
	char why[CONF_WHY];
	struct conf conf;
	static struct paths p; /* too large for the stack */

	if (paths_find(&p, why, sizeof(why)))
		return false;
	if (conf_load(p.config, &conf, why, sizeof(why)))
		conf = (struct conf){0};
	const struct conf_folder *f = conf_folder(&conf, name);
	const bool is_configured = f && f->store[0];

	if (is_configured)
		(void)snprintf(ret, PATHS_MAX, "%s", f->store);
	conf_free(&conf);
	return is_configured || !paths_store(&p, name, ret, PATHS_MAX);
}

static json_t *ask_daemon(const char *method, json_t *take_parameters)
{
	json_auto_t *request = take_parameters;
	char why[CONF_WHY];
	json_t *answer;
	struct paths p;
	struct ctl c;

	if (paths_find(&p, why, sizeof(why)) || ctl_connect(p.socket, &c))
		return NULL;
	const enum err e = ctl_ask(&c, method, json_incref(request), -1, &answer);

	ctl_close(&c);
	if (e)
		return NULL;
	json_t *parameters = json_incref(json_object_get(answer, "parameters"));

	json_decref(answer);
	return parameters;
}

json_t *locate_ask_daemon(const char *method)
{
	return ask_daemon(method,
			  strcmp(method, "status") ? NULL : json_pack("{s:b}", "quick", true));
}

/* Visit the folders of a running daemon, with their present mount points. */
static void each_mounted(visitor *visit, void *arg)
{
	json_t *answer = ask_daemon("status", json_pack("{s:b}", "only_mounts", true)), *folder;
	size_t i;

	json_array_foreach(json_object_get(answer, "folders"), i, folder)
	{
		const char *name, *dir;

		if (json_unpack(folder, "{s:s, s:s}", "name", &name, "mount", &dir) == 0)
			(void)visit_folder(name, dir, visit, arg);
	}
	json_decref(answer);
}

struct search {
	const char *wanted;
	struct located found; /* the name is "" until there is a match */
	bool is_ambiguous; /* another folder was last mounted there too */
};

static bool match_name(void *arg, const struct located *folder)
{
	struct search *s = arg;

	if (strcmp(folder->name, s->wanted) != 0)
		return false;
	s->found = *folder;
	return true;
}

bool locate_by_name(const char *name, struct located *ret)
{
	struct search s = {.wanted = name};

	if (!conf_folder_name_ok(name) || !locate_each(match_name, &s))
		return false;
	if (!s.found.dir[0])
		each_mounted(match_name, &s);
	*ret = s.found;
	return true;
}

static bool match_path(void *arg, const struct located *folder)
{
	struct search *s = arg;

	if (!folder->dir[0] || !paths_is_within(s->wanted, folder->dir) ||
	    strlen(folder->dir) < strlen(s->found.dir))
		return false;
	s->is_ambiguous = strcmp(folder->dir, s->found.dir) == 0;
	s->found = *folder;
	return false;
}

/* Make a path absolute.  Symbolic links are resolved in the part that can be looked up; the rest
 * may be missing, or on a mount whose daemon has died. */
static bool resolve(const char *path, char ret[PATH_MAX])
{
	char head[PATH_MAX];
	size_t len = strlen(path);

	if (len == 0 || len >= sizeof(head))
		return false;
	memcpy(head, path, len + 1);
	while (!realpath(len ? head : ".", ret)) {
		if (len == 0)
			return false;
		do
			head[--len] = 0;
		while (len > 0 && head[len - 1] != '/');
	}
	const size_t used = strcmp(ret, "/") == 0 ? 0 : strlen(ret);

	return !path[len] ||
	       (size_t)snprintf(ret + used, PATH_MAX - used, "/%s", path + len) < PATH_MAX - used;
}

/* Find the folder that an absolute path is in.  *is_mounted tells whether it is mounted now. */
static bool find_container(const char *absolute, struct located *ret, bool *is_mounted)
{
	struct search now = {.wanted = absolute}, before = {.wanted = absolute};

	each_mounted(match_path, &now);
	(void)locate_each(match_path, &before);
	/* The mount point of an unmounted folder means that folder, even inside another one. */
	*is_mounted = now.found.name[0] && (strcmp(now.found.dir, absolute) == 0 ||
					    strcmp(before.found.dir, absolute) != 0);
	const struct search *best = *is_mounted ? &now : &before;

	*ret = best->found;
	return best->found.name[0] && !best->is_ambiguous;
}

bool locate_by_path(const char *path, struct located *ret)
{
	static char absolute[PATH_MAX];
	bool is_mounted;

	return resolve(path, absolute) && find_container(absolute, ret, &is_mounted);
}

bool locate_folder(const char *arg, struct located *ret)
{
	static char absolute[PATH_MAX];
	struct stat st;
	bool is_mounted;

	if (locate_by_name(arg, ret))
		return true;
	if (!resolve(arg, absolute) || !find_container(absolute, ret, &is_mounted))
		return false;
	if (strcmp(absolute, ret->dir) == 0)
		return true;
	if (!strchr(arg, '/') && strcmp(arg, ".") != 0 && strcmp(arg, "..") != 0)
		return false;
	return !is_mounted || lstat(arg, &st) == 0 || errno != ENOENT;
}

bool locate_is_inside(const char *arg, struct located *ret)
{
	static char absolute[PATH_MAX];

	if (locate_by_name(arg, ret) || !locate_folder(arg, ret))
		return false;
	if (!resolve(arg, absolute) || !paths_is_within(absolute, ret->dir))
		return true;
	const char *rest = absolute + strlen(ret->dir);

	return rest[strspn(rest, "/")] != '\0'; /* a missing directory keeps its trailing slash */
}

const char *locate_named_path(const char *arg, struct located *ret)
{
	const char *rest = arg + strcspn(arg, "/");
	char name[CONF_FOLDER_NAME_MAX + 2];
	struct search s = {.wanted = name};
	struct stat st;

	(void)snprintf(name, sizeof(name), "%.*s", (int)(rest - arg), arg);
	if (!conf_folder_name_ok(name) || !locate_each(match_name, &s))
		return NULL;
	/* An existing entry takes precedence, except for the folder's own bare mount point. */
	if (lstat(name, &st) == 0 && locate_by_path(arg, ret)) {
		if (strcmp(ret->name, name) != 0 || mount_connection(ret->dir))
			return NULL;
	} else if (*rest && lstat(arg, &st) == 0) {
		return NULL;
	}
	each_mounted(match_name, &s);
	*ret = s.found;
	if (!mount_connection(ret->dir))
		ret->dir[0] = 0;
	return rest;
}
