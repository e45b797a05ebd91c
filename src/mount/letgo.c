// SPDX-License-Identifier: MIT
/*
 * letgo.c - see letgo.h
 *
 * The lock file names the process that holds it, and the connections of its mounts, each in a line;
 * then HELD, if a service manager holds those.
 * Its first thread is a zombie once it was killed, whatever the others wait for.
 */
#include "mount/letgo.h"
#include "mount/attach.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/report.h"
#include <ctype.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>

#define HELD "held\n"
#define LOOK_NS 5000000

void letgo_sign(int lock_fd, const unsigned *connections, size_t count, bool held)
{
	char text[(LETGO_MOUNTS_MAX + 1) * 24];
	int n = snprintf(text, sizeof(text), "%ld\n", (long)getpid());

	assert(count <= LETGO_MOUNTS_MAX);
	for (size_t k = 0; k < count; k++)
		n += snprintf(text + n, sizeof(text) - (size_t)n, "%u\n", connections[k]);
	if (count && held)
		n += snprintf(text + n, sizeof(text) - (size_t)n, HELD);
	if (pwrite(lock_fd, text, (size_t)n, 0) < 0 || ftruncate(lock_fd, n) < 0)
		report(REPORT_WARN, "cannot write to the lock file: %s", strerror(errno));
}

struct holder { /* of the lock */
	long process; /* 0: nobody, or one that did not sign */
	bool held; /* also if it has ended */
	size_t count;
	unsigned connections[LETGO_MOUNTS_MAX];
};

static struct holder holder(const struct paths *p)
{
	struct flock all = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
	char path[PATHS_MAX + 16], text[(LETGO_MOUNTS_MAX + 1) * 24] = "", *at = text;
	struct holder h = {.process = 0};

	(void)snprintf(path, sizeof(path), "%s/daemon.lock", p->data);
	auto_fd fd = open(path, O_RDWR | O_CLOEXEC);
	if (fd < 0 || fcntl(fd, F_OFD_GETLK, &all) < 0 || pread(fd, text, sizeof(text) - 1, 0) <= 0)
		return h;
	h.held = strstr(text, HELD) != NULL;
	if (all.l_type == F_UNLCK)
		return h;
	h.process = strtol(at, &at, 10);
	while (h.count < LETGO_MOUNTS_MAX && *at == '\n' && isdigit((unsigned char)at[1]))
		h.connections[h.count++] = (unsigned)strtoul(at + 1, &at, 10);
	return h;
}

/* Return true if a process was sent SIGKILL.  It becomes a zombie only after it has run again. */
static bool is_killed(long process)
{
	static const char field[] = "\nShdPnd:";
	char path[64], text[4096] = "";

	(void)snprintf(path, sizeof(path), "/proc/%ld/status", process);
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0 || read(fd, text, sizeof(text) - 1) <= 0)
		return false;
	const char *pending = strstr(text, field);

	return pending && strtoull(pending + strlen(field), NULL, 16) >> (SIGKILL - 1) & 1;
}

static bool dead(long process)
{
	char path[64], text[512] = "";

	(void)snprintf(path, sizeof(path), "/proc/%ld/stat", process);
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	/* A killed one that cannot end is still listed; one that is not is elsewhere, or gone. */
	if (fd < 0 || read(fd, text, sizeof(text) - 1) <= 0)
		return false;
	const char *state = strrchr(text, ')');
	return state && state[1] == ' ' &&
	       (state[2] == 'Z' || state[2] == 'X' || is_killed(process));
}

long letgo_process(const struct paths *p)
{
	const long process = holder(p).process;

	/* A process that has ended since is not listed, which dead() cannot tell from a live one.
	 */
	return process && !dead(process) ? holder(p).process : 0;
}

bool letgo_is_held(const struct paths *p)
{
	return holder(p).held;
}

/* Until nobody holds the lock, or somebody who lives does. */
static bool has_gone(const struct paths *p, unsigned ms)
{
	const struct timespec pause = {.tv_nsec = LOOK_NS};
	uint64_t until = clock_usec() + ms * UINT64_C(1000);
	long process;

	while ((process = holder(p).process) && dead(process)) {
		if (clock_usec() >= until)
			return false;
		(void)nanosleep(&pause, NULL);
	}
	return true;
}

enum err letgo(const struct paths *p, char *text, size_t len)
{
	const struct holder h = holder(p);
	enum err e = ERR_OK;

	if (!h.process || !dead(h.process) || has_gone(p, h.held ? LETGO_MS : 100))
		return ERR_OK; /* as a rule it ends by itself */
	for (size_t k = 0; k < h.count; k++) {
		enum err bad = mount_abandon(h.connections[k], text, len);

		if (!bad)
			report(REPORT_WARN,
			       "the killed daemon (process %ld) could not exit because programs "
			       "were waiting for it. Those programs now get errors.",
			       h.process);
		e = bad && bad != ERR_NOENT ? bad : e;
	}
	if (has_gone(p, e ? 100 : LETGO_MS))
		return ERR_OK;
	if (!e)
		(void)snprintf(text, len,
			       "the daemon (process %ld) was killed but has not exited. If one of "
			       "its folders is mounted elsewhere, run there: umount -f DIR",
			       h.process);
	return e ? e : fail(ERR_BUSY);
}
