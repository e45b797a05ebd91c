// SPDX-License-Identifier: MIT
/*
 * web_settings.c - the local page's settings of a folder, and its choice of a directory
 *
 * Ignore rules are edited through the mount, as an editor would.  A save is refused if another
 * edit has arrived since the page read them.  An edit that has not arrived becomes a conflict.
 */
#include "cli/web/web_settings.h"
#include "base/cleanup.h"
#include "base/ids.h"
#include "base/ignore.h"
#include "cli/adopt/adopt_rules.h"
#include "cli/web/web_stale.h"
#include "cli/web/web_text.h"
#include "fuse/ignore/rules.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/paths.h"
#include <pthread.h>
#include <sys/stat.h>

#define DIRECTORIES_MAX 2000

static pthread_mutex_t save_lock = PTHREAD_MUTEX_INITIALIZER;

/* ---- ignore rules ---- */

static const char *file_of(const json_t *request)
{
	return field_flag(request, "local") ? RULES_LOCAL : RULES_SHARED;
}

/* Open the top directory of the request's folder.  Returns NULL, or the failure. */
static json_t *open_root(const struct web_backend *backend, const json_t *request, int *ret)
{
	json_auto_t *folder = web_backend_ask(
		backend, "folder", json_pack("{s:s}", "name", field_text(request, "folder")));

	if (json_object_get(folder, "error"))
		return json_incref(folder);
	*ret = open(field_text(folder, "mount"), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (*ret < 0)
		return web_backend_error(EXIT_FAILED, "to edit the rules, mount the folder first");
	return NULL;
}

static json_t *read_rules(int root, const char *file)
{
	auto_wr text = {0}, hex = {0};
	struct stat st;

	/* At any moment, a member can make the name a link to a file outside the folder. */
	auto_fd fd = openat(root, file, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	const int error = fd < 0 ? errno : 0;

	if (error == ELOOP || (fd >= 0 && fstat(fd, &st) == 0 && !S_ISREG(st.st_mode)))
		return web_backend_error(EXIT_REFUSED, "%s is not a regular file", file);
	const bool has_read = fd < 0 ? error == ENOENT : adopt_rules_read_open(fd, &text);

	if (!has_read || !wr_span(&hex, 2 * text.len + 1))
		return web_backend_error(EXIT_FAILED, "cannot read %s", file);
	json_auto_t *as_utf8 = json_stringn((const char *)text.at, text.len);

	if (text.len && !as_utf8) /* A browser would change such rules. */
		return web_backend_error(EXIT_REFUSED, "%s is not UTF-8. Use a text editor.", file);
	ids_hex(wr_view(&text), (char *)hex.at);
	return json_pack("{s:s, s:o}", "text_hex", hex.at, "fingerprint",
			 web_stale_fingerprint(json_pack("[s]", hex.at)));
}

json_t *web_settings_read_rules(const struct web_backend *backend, const json_t *request)
{
	auto_fd root = -1;
	json_t *failure = open_root(backend, request, &root);

	return failure ? failure : read_rules(root, file_of(request));
}

/* Returns NULL, or the failure. */
static json_t *check_syntax(const char *text)
{
	if (!text)
		return web_backend_error(EXIT_USAGE, "the request has no text");
	struct ignore *rules = ignore_parse(bytes_text(text));
	const char *mistake = rules ? ignore_problem(rules) : "out of memory";
	json_t *failure = NULL;

	if (mistake && mistake[0])
		failure = web_backend_error(EXIT_USAGE, "the rules were not saved: %s", mistake);
	ignore_free(rules);
	return failure;
}

/* Write in place, because a temporary file would be shared.  Truncate last, so that the folder is
 * never without rules. */
static enum err overwrite(int root, const char *file, const char *text)
{
	auto_fd fd = openat(root, file, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0666);

	if (fd < 0 || dprintf(fd, "%s", text) < 0)
		return fail(fdio_errno(errno));
	if (ftruncate(fd, (off_t)strlen(text)) < 0 || fsync(fd) < 0)
		return fail(fdio_errno(errno));
	return ERR_OK;
}

static json_t *replace_rules(int root, const json_t *request)
{
	const char *file = file_of(request);
	json_auto_t *current = read_rules(root, file);

	if (!json_object_get(current, "fingerprint"))
		return json_incref(current);
	if (!field_is(current, "fingerprint", field_text(request, "fingerprint")))
		return web_backend_error(
			EXIT_CONFLICT,
			"the rules were not saved, because they were changed elsewhere");
	const enum err e = overwrite(root, file, field_text(request, "text"));

	if (e)
		return web_backend_error(exits_of(e), "cannot write %s: %s", file, err_text(e));
	return json_object();
}

json_t *web_settings_write_rules(const struct web_backend *backend, const json_t *request)
{
	json_t *failure = check_syntax(json_string_value(json_object_get(request, "text")));
	auto_fd root = -1;

	if (failure)
		return failure;
	failure = open_root(backend, request, &root);
	if (failure)
		return failure;
	(void)pthread_mutex_lock(&save_lock);
	json_t *result = replace_rules(root, request);

	(void)pthread_mutex_unlock(&save_lock);
	return result;
}

/* ---- directories ---- */

static bool is_visible_directory(const struct dirlist *list)
{
	struct stat st;

	if (list->name[0] == '.')
		return false;
	return fstatat(list->fd, list->name, &st, AT_NO_AUTOMOUNT) == 0 && S_ISDIR(st.st_mode);
}

json_t *web_settings_list_directories(const json_t *request)
{
	auto_free char *wanted = web_text_from_hex(json_object_get(request, "path_hex"));
	char nearest[PATHS_MAX];

	if (!wanted || wanted[0] != '/')
		return web_backend_error(EXIT_USAGE, "the path is not absolute");
	paths_nearest(wanted, nearest);
	auto_free char *path = realpath(nearest, NULL);
	auto_dirlist list = dirlist_open(AT_FDCWD, nearest);

	if (!path || list.error)
		return web_backend_error(EXIT_FAILED, "cannot list %s: %s", nearest,
					 strerror(errno));
	json_t *found = json_array();

	while (json_array_size(found) < DIRECTORIES_MAX && dirlist_next(&list))
		if (is_visible_directory(&list))
			(void)json_array_append_new(
				found, json_pack("{s:o}", "name", json_string_nocheck(list.name)));
	return json_pack("{s:o, s:o, s:b}", "path", json_string_nocheck(path), "directories", found,
			 "truncated", json_array_size(found) == DIRECTORIES_MAX);
}
