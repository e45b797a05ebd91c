// SPDX-License-Identifier: MIT
/*
 * manager.c - see manager.h: a few datagrams and variables, for which no library is worth linking
 *
 * I1  the manager holds no mount that this daemon does not serve: programs would hang in it
 */
#include "daemon/manager.h"
#include "base/hash.h"
#include "os/fdio.h"
#include "os/report.h"
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>

#define FIRST_FD 3
#define NAME_LEN 32
#define TRANSFER "transfer"

bool manager_is_there(void)
{
	return getenv("NOTIFY_SOCKET") != NULL;
}

static void send_state(const char *state, int pass)
{
	const char *path = getenv("NOTIFY_SOCKET");
	struct sockaddr_un a = {.sun_family = AF_UNIX};
	const size_t len = path ? strlen(path) : 0;

	if (len == 0 || len >= sizeof(a.sun_path))
		return;
	memcpy(a.sun_path, path, len);
	if (a.sun_path[0] == '@')
		a.sun_path[0] = 0;
	auto_fd fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0 ||
	    connect(fd, (struct sockaddr *)&a,
		    (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len)) < 0 ||
	    fdio_send(fd, state, strlen(state), pass) < 0)
		report(REPORT_WARN, "cannot notify the service manager at %s: %s", path,
		       strerror(errno));
}

void manager_tell(const char *state)
{
	send_state(state, -1);
}

/* Not all bytes of a folder's name may stand in that of a descriptor. */
static const char *name_of(const char *what, const char *folder, char ret[NAME_LEN])
{
	(void)snprintf(ret, NAME_LEN, "%s-%016" PRIx64, what, hash_xxh(bytes_text(folder), 0));
	return ret;
}

/* fd -1: nothing is held under that name any more. */
static void store(const char *name, int fd)
{
	char state[300];

	(void)snprintf(state, sizeof(state), "%s=1\nFDNAME=%s",
		       fd < 0 ? "FDSTOREREMOVE" : "FDSTORE", name);
	send_state(state, fd);
}

void manager_hold(const char *folder, int mount_fd, int ledger_fd)
{
	char name[NAME_LEN];

	store(name_of("mount", folder, name), mount_fd);
	store(name_of("ledger", folder, name), ledger_fd);
}

void manager_drop(const char *folder)
{
	manager_hold(folder, -1, -1);
}

void manager_hold_transfer(int end)
{
	/* Without FDPOLL=0 it would be dropped as soon as the other end is closed. */
	send_state("FDSTORE=1\nFDNAME=" TRANSFER "\nFDPOLL=0", end);
}

void manager_left_init(struct manager_left *l)
{
	const char *pid = getenv("LISTEN_PID"), *names = getenv("LISTEN_FDNAMES");
	const bool ours = pid && names && *names && strtol(pid, NULL, 10) == getpid();

	*l = (struct manager_left){.names = ours ? strdup(names) : NULL};
	for (char *rest = l->names; strsep(&rest, ":"); l->count++)
		(void)fcntl(FIRST_FD + l->count, F_SETFD, FD_CLOEXEC);
	(void)unsetenv("LISTEN_PID"); /* a daemon that takes our place has the same */
}

static char *find(const struct manager_left *l, const char *name, int *fd)
{
	char *at = l->names;

	for (*fd = FIRST_FD; *fd < FIRST_FD + l->count; ++*fd, at += strlen(at) + 1)
		if (strcmp(at, name) == 0)
			return at;
	return NULL;
}

bool manager_take(struct manager_left *l, const char *folder, int *mount_fd, int *ledger_fd)
{
	char name[NAME_LEN];
	int fds[2];
	char *mount = find(l, name_of("mount", folder, name), &fds[0]);
	char *ledger = find(l, name_of("ledger", folder, name), &fds[1]);

	if (!mount || !ledger)
		return false;
	memset(mount, ' ', strlen(mount));
	memset(ledger, ' ', strlen(ledger));
	*mount_fd = fds[0];
	*ledger_fd = fds[1];
	return true;
}

int manager_take_transfer(struct manager_left *l)
{
	int fd;
	char *name = find(l, TRANSFER, &fd);

	if (!name)
		return -1;
	memset(name, ' ', strlen(name));
	store(TRANSFER, -1);
	return fd;
}

void manager_left_fini(struct manager_left *l) /* I1 */
{
	const char *at = l->names;

	for (int k = 0; k < l->count; k++, at += strlen(at) + 1) {
		if (*at == ' ')
			continue;
		store(at, -1);
		(void)close(FIRST_FD + k);
	}
	free(l->names);
	*l = (struct manager_left){0};
}
