// SPDX-License-Identifier: MIT
/*
 * web_browser.c - open the page without showing the token to other users
 *
 * Every user can read the arguments of a process.  The browser therefore gets the path of a file
 * that only this user can read, and that file redirects it to the link.
 *
 * A browser from Snap or Flatpak cannot read that file in a hidden directory.  It gets a link with
 * a code instead.  The code gives the token once, and only to a connection of this user.
 */
#include "cli/web/web_browser.h"
#include "cli/client/client.h"
#include "cli/web/web_backend.h"
#include "os/fdio.h"
#include <arpa/inet.h>
#include <fcntl.h>

char *web_browser_write_redirect(const char *link, unsigned port)
{
	struct paths paths;
	char *path;

	if (client_paths(&paths) || asprintf(&path, "%s/web-%u.html", paths.run, port) < 0)
		return NULL;
	(void)unlink(path); /* left by a server that was killed */
	auto_fd fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

	if (fd >= 0 && dprintf(fd,
			       "<!doctype html>\n<meta charset=\"utf-8\">\n<title>peerfs</title>\n"
			       "<meta http-equiv=\"refresh\" content=\"0; url=%s\">\n"
			       "<a href=\"%s\">Open peerfs</a>\n",
			       link, link) > 0)
		return path;
	output_warn("cannot open a browser, because %s cannot be written: %s", path,
		    strerror(errno));
	(void)unlink(path);
	free(path);
	return NULL;
}

static bool is_set(const char *variable)
{
	const char *value = getenv(variable);

	return value && value[0];
}

bool web_browser_open(const char *target)
{
	const char *argv[] = {is_set("BROWSER") ? getenv("BROWSER") : "xdg-open", target, NULL};
	pid_t child;

	if (!is_set("BROWSER") && !is_set("DISPLAY") && !is_set("WAYLAND_DISPLAY"))
		return false;
	/* A browser's own messages could contain the link. */
	const int error = web_backend_spawn(argv, (int[]){-1, -1, -1}, &child);

	if (error)
		output_warn("cannot start the browser %s: %s. Set BROWSER to another program.",
			    argv[0], strerror(error));
	return !error;
}

bool web_browser_is_own(struct http_client client, unsigned port)
{
	FILE *table = fopen("/proc/net/tcp", "re");
	char line[256], wanted[64], uid[16];
	bool is_own = false;

	if (!table)
		return false;
	(void)snprintf(wanted, sizeof(wanted), ": %08X:%04lX %08X:%04X 01 ", inet_addr(client.host),
		       strtoul(client.port, NULL, 10), htonl(INADDR_LOOPBACK),
		       port); /* 01: established */
	while (!is_own && fgets(line, sizeof(line), table)) {
		const char *found = strstr(line, wanted);

		is_own = found && sscanf(found + strlen(wanted), "%*s %*s %*s %15s", uid) == 1 &&
			 strtoul(uid, NULL, 10) == geteuid();
	}
	(void)fclose(table);
	return is_own;
}
