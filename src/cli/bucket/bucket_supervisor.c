// SPDX-License-Identifier: MIT
/*
 * bucket_supervisor.c - the process that looks after the companions while the daemon runs
 *
 * It starts a program again that has died, completes a "bucket unset" whose command was
 * interrupted, and stops the programs when the daemon exits.  It has no state of its own: each
 * round reads the stores again, and then waits for a process to exit or for a byte on its FIFO.
 *
 * S1  Each round holds bucket_programs_lock(), so it never sees a command's work half done.
 * S2  The FIFO is opened and closed under that lock.  So a device has at most one supervisor, and a
 *     command that has woken one knows that another round follows.
 */
#include "cli/bucket/bucket_supervisor.h"
#include "bucket/s3_process.h"
#include "cli/bucket/bucket_programs.h"
#include "cli/bucket/bucket_unset.h"
#include "cli/bucket/reach_program.h"
#include "cli/client/mount_state.h"
#include "cli/term/output.h"
#include "mount/letgo.h"
#include "os/field.h"
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#define PROGRAMS_MAX 257 /* one for each folder, and peerfs-reach */
#define REST_MS 200 /* after a program has died, so that a crash loop stays cheap */
#define LEAVING_MS 1000 /* between two questions about a "bucket unset" */
#define FAILED_MS 30000 /* before another attempt to start a program */

enum { WAKE_UP, DAEMON, FIRST_PROGRAM };

struct supervisor {
	const struct paths *paths;
	long starting; /* the daemon's process, until the first round has ended */
	struct pollfd events[FIRST_PROGRAM + PROGRAMS_MAX];
	nfds_t count;
	int timeout_ms; /* of the next wait, or -1 */
	json_t *failed; /* folders whose failure to start has been logged */
	bool has_reach_failed; /* the same for peerfs-reach */
};

static int open_process(long process)
{
	return process > 0 ? (int)syscall(SYS_pidfd_open, (pid_t)process, 0) : -1;
}

static void look_again_within(struct supervisor *s, int ms)
{
	s->timeout_ms = s->timeout_ms < 0 ? ms : MIN(s->timeout_ms, ms);
}

static void watch(struct supervisor *s, int take_pidfd)
{
	if (take_pidfd < 0)
		look_again_within(s, FAILED_MS);
	s->events[s->count++] = (struct pollfd){.fd = take_pidfd, .events = POLLIN};
}

static void revive(struct supervisor *s, const char *name, const char *dir)
{
	char why[S3_PROCESS_WHY];

	if (s3_process_start(dir, why)) {
		if (!json_object_get(s->failed, name))
			output_warn("\"%s\" cannot reach its bucket: %s", name, why);
		field_set_flag(s->failed, name, true);
		return;
	}
	(void)json_object_del(s->failed, name);
	output_warn("started peerfs-s3 again for \"%s\"", name);
	bucket_programs_retry();
}

static void tend(struct supervisor *s, const char *name, const char *dir)
{
	if (bucket_unset_is_pending(dir)) {
		if (bucket_unset_try_finish(name, dir))
			return;
		look_again_within(s, LEAVING_MS);
	}
	if (!s3_process_is_running(dir))
		revive(s, name, dir);
	watch(s, companion_open(dir));
}

static void tend_reach(struct supervisor *s)
{
	char why[COMPANION_WHY];

	if (!reach_program_is_running(s->paths)) {
		const bool has_failed = reach_program_start(s->paths, why) != ERR_OK;

		if (!has_failed)
			output_warn("started " REACH_PROGRAM " again");
		else if (!s->has_reach_failed)
			output_warn("cannot find members away from home: %s", why);
		s->has_reach_failed = has_failed;
	}
	watch(s, reach_program_open(s->paths));
}

/* Bring the programs in line with the daemon.  Returns false if there is nothing left to do. */
static bool run_round(struct supervisor *s)
{
	auto_lock lock = bucket_programs_lock(s->paths);
	const long running = letgo_process(s->paths);
	json_t *list = bucket_programs_list(), *dir;
	char why[S3_PROCESS_WHY];
	const char *name;

	s->count = DAEMON;
	s->timeout_ms = -1;
	watch(s, open_process(running ? running : s->starting));
	const bool has_daemon = running || s->events[DAEMON].fd >= 0;

	s->starting = 0;
	if (has_daemon && reach_program_is_wanted(s->paths))
		tend_reach(s);
	else
		reach_program_stop(s->paths);
	json_object_foreach(list, name, dir)
	{
		if (!has_daemon && s3_process_stop(json_string_value(dir), why))
			output_warn("%s", why);
		if (has_daemon && s->count < ARRAY_LEN(s->events))
			tend(s, name, json_string_value(dir));
	}
	json_decref(list);
	if (s->count > FIRST_PROGRAM)
		return true;
	(void)close(s->events[WAKE_UP].fd); /* S2 */
	return false;
}

static void wait_for_event(struct supervisor *s)
{
	char bytes[64];
	bool has_died = false;

	(void)poll(s->events, s->count, s->timeout_ms);
	for (nfds_t i = DAEMON; i < s->count; i++) {
		has_died |= i >= FIRST_PROGRAM && s->events[i].revents;
		fdio_cleanup(&s->events[i].fd);
	}
	if (has_died)
		(void)poll(s->events, 1, REST_MS);
	while (read(s->events[WAKE_UP].fd, bytes, sizeof(bytes)) > 0)
		continue;
}

/* Return the FIFO, or -1 if this process is not to be the supervisor. */
static int claim_fifo(const struct paths *p)
{
	auto_lock lock = bucket_programs_lock(p); /* S2 */
	char path[PATHS_MAX + 16];

	if (bucket_programs_wake(p))
		return -1;
	(void)snprintf(path, sizeof(path), "%s/" BUCKET_PROGRAMS_FIFO, p->data);
	const int fd = mkfifo(path, 0600) < 0 && errno != EEXIST
			       ? -1
			       : open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC);

	if (fd < 0)
		output_warn("cannot supervise the companion programs: cannot open %s: %s", path,
			    strerror(errno));
	return fd;
}

void bucket_supervisor_run(const struct paths *p)
{
	const char *starting = getenv(BUCKET_SUPERVISOR_DAEMON);
	struct supervisor s = {.paths = p,
			       .starting = starting ? strtol(starting, NULL, 10) : 0,
			       .events[WAKE_UP] = {.fd = claim_fifo(p), .events = POLLIN}};

	if (s.events[WAKE_UP].fd < 0)
		return;
	s.failed = json_object();
	while (run_round(&s))
		wait_for_event(&s);
	fdio_cleanup(&s.events[DAEMON].fd);
	json_decref(s.failed);
}
