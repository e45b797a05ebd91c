// SPDX-License-Identifier: MIT
/*
 * paths.c - the one place that reads PEERFS_HOME and the XDG variables
 *
 * The CLI and the daemon must agree on these to the letter, or they do not find each other.
 */
#include "os/paths.h"
#include "os/dirlist.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/report.h"
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define SOCKET_NAME "/ctl.sock"

static const char *absolute(const char *variable)
{
	const char *v = getenv(variable);

	return v && v[0] == '/' ? v : NULL;
}

/* a, b and c, one after another; ret has room for PATHS_MAX. */
static enum err join(char *ret, const char *a, const char *b, const char *c)
{
	int n = snprintf(ret, PATHS_MAX, "%s%s%s", a, b, c);

	return n < 0 || n >= PATHS_MAX ? fail(ERR_NAMETOOLONG) : ERR_OK;
}

static enum err of_home(struct paths *p, const char *home)
{
	enum err e = join(p->config, home, "/peerfs.conf", "");

	if (!e)
		e = join(p->data, home, "/data", "");
	if (!e)
		e = join(p->run, home, "/run", "");
	return e;
}

static enum err of_xdg(struct paths *p, const char *home)
{
	const char *config = absolute("XDG_CONFIG_HOME"), *data = absolute("XDG_DATA_HOME");
	const char *run = absolute("XDG_RUNTIME_DIR");
	enum err e;

	if (config)
		e = join(p->config, config, "/peerfs/peerfs.conf", "");
	else
		e = join(p->config, home, "/.config", "/peerfs/peerfs.conf");
	if (!e && data)
		e = join(p->data, data, "/peerfs", "");
	else if (!e)
		e = join(p->data, home, "/.local/share", "/peerfs");
	if (e)
		return e;
	if (run && strlen(p->data) + strlen(SOCKET_NAME) > PATHS_SOCKET_MAX)
		return join(p->run, run, "/peerfs", "");
	return join(p->run, p->data, "", "");
}

enum err paths_find(struct paths *ret, char *why, size_t why_len)
{
	const char *own = getenv("PEERFS_HOME"), *home = absolute("HOME");
	struct paths p;
	enum err e;

	if (own && own[0] && own[0] != '/') {
		(void)snprintf(why, why_len, "PEERFS_HOME must be an absolute path, but is %s",
			       own);
		return fail(ERR_INVAL);
	}
	if (own && own[0])
		e = of_home(&p, own);
	else
		e = of_xdg(&p, home ? home : "");
	if (!(own && own[0]) && !home &&
	    (!absolute("XDG_CONFIG_HOME") || !absolute("XDG_DATA_HOME"))) {
		(void)snprintf(why, why_len,
			       "neither PEERFS_HOME nor HOME is set. Set one of them.");
		return fail(ERR_INVAL);
	}
	if (!e)
		e = join(p.socket, p.run, SOCKET_NAME, "");
	if (!e)
		e = join(p.key, p.data, "/device.key", "");
	if (!e && strlen(p.socket) > PATHS_SOCKET_MAX)
		e = fail(ERR_NAMETOOLONG);
	if (e) {
		(void)snprintf(why, why_len,
			       "the path of the control socket would be longer than %d bytes. Set "
			       "PEERFS_HOME or XDG_RUNTIME_DIR to a shorter path.",
			       PATHS_SOCKET_MAX);
		return e;
	}
	*ret = p;
	return ERR_OK;
}

/* Return true if path is a dangling link, or a socket on which nobody listens. */
static bool is_stale_socket(const char *path)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	auto_fd fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (fd < 0 || strlen(path) >= sizeof(address.sun_path))
		return false;
	memcpy(address.sun_path, path, strlen(path));
	return connect(fd, (struct sockaddr *)&address, sizeof(address)) < 0 &&
	       (errno == ENOENT || errno == ECONNREFUSED);
}

void paths_link_socket(const struct paths *p)
{
	const char *run = absolute("XDG_RUNTIME_DIR");
	char dir[PATHS_MAX], link[PATHS_MAX];
	struct stat st;

	if (!run || strcmp(p->run, p->data) != 0 || stat(run, &st) < 0 || st.st_uid != geteuid() ||
	    join(dir, run, "/peerfs", "") || join(link, dir, SOCKET_NAME, ""))
		return;
	(void)mkdir(dir, 0700);
	if (is_stale_socket(link))
		(void)unlink(link);
	if (symlink(p->socket, link) < 0)
		report(REPORT_DEBUG, "cannot create %s: %s", link, strerror(errno));
}

enum err paths_store(const struct paths *p, const char *name, char *ret, size_t len)
{
	int n = snprintf(ret, len, "%s/folders/%s", p->data, name);

	return n < 0 || (size_t)n >= len ? fail(ERR_NAMETOOLONG) : ERR_OK;
}

enum err paths_make(const char *path)
{
	char part[PATHS_MAX];
	size_t len = strlen(path);

	if (len == 0 || len >= sizeof(part))
		return fail(ERR_NAMETOOLONG);
	memcpy(part, path, len + 1);
	for (size_t k = 1; k <= len; k++) {
		if (part[k] != '/' && part[k] != 0)
			continue;
		char was = part[k];
		part[k] = 0;
		if (dirsync_mkdir(part, 0700) < 0 && errno != EEXIST)
			return fail(errno == ENOSPC ? ERR_NOSPC : ERR_IO);
		part[k] = was;
	}
	return ERR_OK;
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *at)
{
	(void)st, (void)type, (void)at;
	return remove(path);
}

void paths_nearest(const char *path, char ret[PATHS_MAX])
{
	char *slash;

	(void)snprintf(ret, PATHS_MAX, "%s", path);
	while (access(ret, F_OK) < 0 && (slash = strrchr(ret, '/')) && ret[1])
		slash[slash == ret] = 0;
}

bool paths_is_within(const char *path, const char *dir)
{
	const size_t len = strcmp(dir, "/") == 0 ? 0 : strlen(dir);

	return strncmp(path, dir, len) == 0 && (path[len] == '/' || !path[len]);
}

bool paths_is_vacant(const char *path)
{
	auto_dirlist list = dirlist_open(AT_FDCWD, path);

	while (dirlist_next(&list))
		if (strcmp(list.name, "lost+found") != 0)
			return false;
	return !list.error || list.error == ENOENT;
}

void paths_remove(const char *path)
{
	if (nftw(path, remove_one, 16, FTW_DEPTH | FTW_PHYS | FTW_MOUNT) < 0 && errno != ENOENT)
		report(REPORT_WARN, "cannot remove %s: %s", path, strerror(errno));
}
