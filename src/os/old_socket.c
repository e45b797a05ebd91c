// SPDX-License-Identifier: MIT
/* old_socket.c - find a daemon of an earlier version, which listens in its XDG_RUNTIME_DIR */
#include "os/old_socket.h"
#include "os/fdio.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#define SUFFIX "/peerfs/ctl.sock"

/* Return the process that holds the daemon's lock, or 0. */
static long lock_holder(const char *data)
{
	struct flock all = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
	char path[PATH_MAX], text[24] = "";

	(void)snprintf(path, sizeof(path), "%s/daemon.lock", data);
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0 || fcntl(fd, F_OFD_GETLK, &all) < 0 || all.l_type == F_UNLCK ||
	    read(fd, text, sizeof(text) - 1) <= 0)
		return 0;
	return strtol(text, NULL, 10);
}

/* Return true if the socket in a runtime directory is this user's and process listens on it. */
static bool listens_in(const char *runtime, long process, struct sockaddr_un *ret)
{
	struct ucred peer;
	socklen_t len = sizeof(peer);
	struct stat st;

	*ret = (struct sockaddr_un){.sun_family = AF_UNIX};
	if (!runtime ||
	    (size_t)snprintf(ret->sun_path, sizeof(ret->sun_path), "%s" SUFFIX, runtime) >=
		    sizeof(ret->sun_path) ||
	    lstat(ret->sun_path, &st) < 0 || !S_ISSOCK(st.st_mode) || st.st_uid != geteuid())
		return false;
	auto_fd fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	return fd >= 0 && connect(fd, (struct sockaddr *)ret, sizeof(*ret)) == 0 &&
	       getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) == 0 && peer.pid == process;
}

/* Look in the runtime directories of the control sockets that the kernel lists. */
static bool listens_anywhere(long process, struct sockaddr_un *ret)
{
	FILE *sockets = fopen("/proc/net/unix", "re");
	char line[512];
	bool found = false;

	if (!sockets)
		return false;
	while (!found && fgets(line, sizeof(line), sockets)) {
		char *suffix = strstr(line, SUFFIX "\n");

		if (!suffix)
			continue;
		*suffix = 0;
		found = listens_in(strchr(line, '/'), process, ret);
	}
	(void)fclose(sockets);
	return found;
}

void old_socket_find(const char *data, char *socket, size_t size)
{
	const long process = lock_holder(data);
	struct sockaddr_un address;
	char usual[32];

	if (!process)
		return;
	(void)snprintf(usual, sizeof(usual), "/run/user/%u", (unsigned)geteuid());
	if (listens_in(getenv("XDG_RUNTIME_DIR"), process, &address) ||
	    listens_in(usual, process, &address) ||
	    (access(socket, F_OK) < 0 && listens_anywhere(process, &address)))
		(void)snprintf(socket, size, "%s", address.sun_path);
}

bool old_socket_is_stale(const char *path)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	auto_fd fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (fd < 0 || strlen(path) >= sizeof(address.sun_path))
		return false;
	memcpy(address.sun_path, path, strlen(path));
	return connect(fd, (struct sockaddr *)&address, sizeof(address)) < 0 &&
	       (errno == ENOENT || errno == ECONNREFUSED);
}
