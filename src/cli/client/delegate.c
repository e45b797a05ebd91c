// SPDX-License-Identifier: MIT
/* delegate.c - see delegate.h */
#include "cli/client/delegate.h"
#include "cli/client/client.h"
#include "os/companion.h"
#include "os/fdio.h"
#include "os/field.h"
#include <sys/socket.h>
#include <sys/stat.h>

#define JOB_SECONDS 3 /* A supervisor that is busy for longer starts the job afterwards. */

const char *delegate_directory(const struct paths *p)
{
	static char dir[PATHS_MAX + 16];

	(void)snprintf(dir, sizeof(dir), "%s/" COMPANION_SUPERVISOR_DIR, p->run);
	return dir;
}

bool delegate_ask(const struct paths *p, char request, unsigned seconds)
{
	const struct timeval limit = {.tv_sec = seconds};
	auto_fd fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	(void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
	(void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
	if (companion_connect(fd, delegate_directory(p), DELEGATE_SOCKET))
		return false;
	if (send(fd, &request, 1, MSG_NOSIGNAL) == 1)
		(void)!TEMP_FAILURE_RETRY(read(fd, &request, 1));
	return true;
}

enum match { MATCH_UNKNOWN, MATCH_SAME, MATCH_DIFFERENT };

/* Compare an entry of /proc/PID between the supervisor and this process. */
static enum match compare(const struct paths *p, const char *entry)
{
	char own_path[64], other_path[64];
	struct stat own, other;

	(void)snprintf(own_path, sizeof(own_path), "/proc/self/%s", entry);
	(void)snprintf(other_path, sizeof(other_path), "/proc/%ld/%s",
		       (long)companion_process(delegate_directory(p)), entry);
	if (stat(own_path, &own) < 0 || stat(other_path, &other) < 0)
		return MATCH_UNKNOWN;
	if (own.st_dev != other.st_dev || own.st_ino != other.st_ino)
		return MATCH_DIFFERENT;
	return MATCH_SAME;
}

bool delegate_is_other_program(const struct paths *p)
{
	return compare(p, "exe") == MATCH_DIFFERENT;
}

bool delegate_try(const struct paths *p, enum delegate_job job)
{
	if (compare(p, "exe") != MATCH_SAME) /* An earlier version does not know the request. */
		return false;
	if (compare(p, "ns/mnt") != MATCH_SAME) /* It might not see this command's mounts. */
		return false;
	return delegate_ask(p, (char)job, JOB_SECONDS);
}

void delegate_start_here(const struct paths *p, enum delegate_job job)
{
	char program[] = "peerfs", family[] = "daemon", command[] = "hook";
	char disks[] = "disks", offers[] = "offers";

	switch (job) {
	case DELEGATE_POKES:
		client_poke_all(p);
		break;
	case DELEGATE_METERED:
		client_watch_metering(p);
		break;
	case DELEGATE_DISKS:
		client_detach(p, (char *[]){program, family, command, disks, NULL});
		break;
	case DELEGATE_OFFERS:
		client_detach(p, (char *[]){program, family, command, offers, NULL});
		break;
	}
}

void delegate_start(const struct paths *p, enum delegate_job job)
{
	if (!delegate_try(p, job))
		delegate_start_here(p, job);
}

/* ---- in a hook ---- */

static bool was_daemon_outside_unit;

void delegate_note_daemon(const struct paths *p)
{
	(void)delegate_is_replaced(p);
}

bool delegate_is_replaced(const struct paths *p)
{
	json_auto_t *status = client_status(p);

	if (!status)
		return false;
	if (field_flag(status, "systemd"))
		return was_daemon_outside_unit;
	was_daemon_outside_unit = true;
	return false;
}
