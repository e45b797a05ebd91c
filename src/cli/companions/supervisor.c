// SPDX-License-Identifier: MIT
/*
 * supervisor.c - see supervisor.h
 *
 * The supervisor has no state of its own.  Each round reads the settings again.  Then it sleeps
 * until a command connects, or the daemon or a companion exits.  It has a directory with a lock and
 * a socket, as a companion has.  A request is one byte, and closing the connection answers it.
 *
 * S1  companions_lock() is held during each round, so no round sees a command's work half done.  A
 *     command holds it for its own request, so the supervisor never waits for it.
 * S2  The supervisor starts and ends under that lock, so it answers each request.
 * S3  A request names no program, because the confined daemon can send one too.
 *
 * The jobs of cli/client/delegate.h change no companion, so their requests need no lock.  A
 * request is lost only if the supervisor is ending.  The command that starts the next supervisor
 * starts the jobs again.
 */
#include "cli/companions/supervisor.h"
#include "base/cleanup.h"
#include "cli/client/client.h"
#include "cli/client/delegate.h"
#include "cli/client/mount_state.h"
#include "cli/companions/companions.h"
#include "mount/letgo.h"
#include "os/companion.h"
#include "os/program.h"
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#define NAME "the supervisor"
#define STARTING_PID "PEERFS_STARTING_PID" /* the process that is about to become the daemon */

#define COMPANIONS_MAX 260 /* one for each folder, and those of the device */
#define ANSWER_SECONDS 30
#define REST_MS 200 /* after a request, after a companion has died, and while the lock is taken */
#define CHORE_MS 1000
#define FAILED_MS 30000 /* before another attempt to start a companion */

enum request { UPDATE = 'u', EXECUTE = 'x' }; /* and each enum delegate_job */

static char *const *command_line(void)
{
	static char program[] = "peerfs", family[] = "daemon", command[] = "hook",
		    event[] = "companions";
	static char *const argv[] = {program, family, command, event, NULL};

	return argv;
}

/* ---- the commands' side ---- */

/* Send a request and wait for its end.  Returns false if no supervisor is listening. */
static bool ask(const struct paths *p, enum request request)
{
	return delegate_ask(p, (char)request, ANSWER_SECONDS);
}

static void end(const struct paths *p)
{
	char why[COMPANION_WHY];

	/* One in another container cannot be stopped, but ends with that container. */
	(void)!companion_stop(NAME, delegate_directory(p), why);
	paths_remove(delegate_directory(p));
}

void supervisor_wake_locked(const struct paths *p)
{
	/* The supervisor has crashed, or peerfsd was run by hand. */
	if (!ask(p, UPDATE)) {
		client_detach_and_wait(p, command_line());
		(void)ask(p, UPDATE);
	}
	/* This finds work only where the supervisor has failed, and tells the user why. */
	companions_update(p, NULL);
	companions_announce(p);
}

void supervisor_wake(const struct paths *p)
{
	auto_lock lock = companions_lock(p);

	supervisor_wake_locked(p);
}

void supervisor_start(const struct paths *p)
{
	char process[24];

	(void)!paths_make(p->data);
	auto_lock lock = companions_lock(p);

	/* They are in the unit or session of the previous daemon. */
	if (companion_is_running(delegate_directory(p)))
		companions_stop(p);
	end(p);
	(void)snprintf(process, sizeof(process), "%ld", (long)getpid());
	if (!letgo_process(p))
		(void)setenv(STARTING_PID, process, 1);
	supervisor_wake_locked(p);
	(void)unsetenv(STARTING_PID);
}

static void read_cgroup(long process, char *ret, size_t size)
{
	char path[64];

	(void)snprintf(path, sizeof(path), "/proc/%ld/cgroup", process);
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	const ssize_t len = read(fd, ret, size - 1);

	ret[MAX(len, 0)] = 0;
}

bool supervisor_is_in_unit(const struct paths *p)
{
	char own[2048], daemons[2048];

	if (!companion_is_running(delegate_directory(p)))
		return false;
	read_cgroup(companion_process(delegate_directory(p)), own, sizeof(own));
	read_cgroup(letgo_process(p), daemons, sizeof(daemons));
	return strcmp(own, daemons) == 0;
}

bool supervisor_restart(const struct paths *p)
{
	auto_lock lock = companions_lock(p);

	companions_stop(p);
	(void)ask(p, EXECUTE);
	if (!supervisor_is_in_unit(p) || delegate_is_other_program(p))
		end(p);
	if (!companion_is_running(delegate_directory(p)))
		client_detach_and_wait(p, command_line());
	delegate_start(p, DELEGATE_POKES); /* first, because events are missing until then */
	supervisor_wake_locked(p);
	/* If none can start, as on a full disk, it would not in the unit either. */
	return !companion_is_running(delegate_directory(p)) || supervisor_is_in_unit(p);
}

void supervisor_stop(const struct paths *p)
{
	auto_lock lock = companions_lock(p);

	if (letgo_process(p))
		return;
	end(p);
	companions_stop(p);
}

/* ---- the process ---- */

enum { LISTENER, DAEMON, FIRST_COMPANION };

struct supervisor {
	const struct paths *paths;
	supervisor_chore *chore;
	int own_lock, commands_lock;
	struct pollfd events[FIRST_COMPANION + COMPANIONS_MAX];
	nfds_t count; /* of the events that end the next wait */
	int timeout_ms; /* of the next wait, or -1 */
	json_t *failed;
};

static int open_process(long process)
{
	return process > 0 ? (int)syscall(SYS_pidfd_open, (pid_t)process, 0) : -1;
}

/* Follow the daemon to its successor.  Returns false if there is none. */
static bool has_daemon(struct supervisor *s)
{
	struct pollfd *daemon = &s->events[DAEMON];

	if (daemon->fd >= 0 && poll(daemon, 1, 0) == 0)
		return true;
	fdio_cleanup(&daemon->fd);
	daemon->fd = open_process(letgo_process(s->paths));
	return daemon->fd >= 0;
}

static void run_round(struct supervisor *s)
{
	const char *name;
	json_t *entry;

	companions_update(s->paths, s->failed);
	json_auto_t *list = companions_list(s->paths);

	s->timeout_ms = -1;
	json_object_foreach(list, name, entry)
	{
		const char *dir = json_string_value(entry);

		if (companions_is_bucket(name) && s->chore(name, dir))
			s->timeout_ms = CHORE_MS;
		if (s->count == ARRAY_LEN(s->events))
			continue;
		const int pidfd = open_process(companion_process(dir));

		if (pidfd < 0 && s->timeout_ms < 0)
			s->timeout_ms = FAILED_MS;
		s->events[s->count++] = (struct pollfd){.fd = pidfd, .events = POLLIN};
	}
}

/* The caller learns from the end of standard output that the supervisor listens. */
static void release_caller(void)
{
	(void)dup2(STDIN_FILENO, STDOUT_FILENO);
}

/* Become the installed program, which keeps this process in its unit. */
static void execute(int caller)
{
	char path[PATHS_MAX];

	if (program_find(command_line()[0], path) && dup2(caller, STDOUT_FILENO) >= 0)
		(void)execv(path, command_line());
	release_caller();
}

/* Chores wait for the next round, because the command may be about to cancel one. */
static void serve_command(struct supervisor *s)
{
	auto_fd caller = accept4(s->events[LISTENER].fd, NULL, NULL, SOCK_CLOEXEC);
	struct pollfd sent = {.fd = caller, .events = POLLIN};
	char request;

	if (poll(&sent, 1, ANSWER_SECONDS * 1000) <= 0 || read(caller, &request, 1) != 1)
		return;
	if (request == EXECUTE)
		execute(caller);
	else if (request == UPDATE)
		companions_update(s->paths, s->failed);
	else
		delegate_start_here(s->paths, (enum delegate_job)request);
}

static void await_event(struct supervisor *s)
{
	bool has_died = false;

	(void)poll(s->events, s->count, s->timeout_ms);
	for (nfds_t i = FIRST_COMPANION; i < s->count; i++) {
		has_died |= s->events[i].revents != 0;
		fdio_cleanup(&s->events[i].fd);
	}
	s->count = FIRST_COMPANION;
	s->timeout_ms = REST_MS;
	if (has_died) /* A crash loop stays cheap. */
		(void)poll(s->events, s->count, s->timeout_ms);
}

/* Wait for an event, and act on it.  Returns false if the daemon has gone. */
static bool step(struct supervisor *s)
{
	await_event(s);
	if (s->events[LISTENER].revents) {
		serve_command(s);
		return true;
	}
	if (flock(s->commands_lock, LOCK_EX | LOCK_NB) < 0 && errno == EWOULDBLOCK) { /* S1 */
		s->count = LISTENER + 1; /* A daemon that has exited would end each wait at once. */
		return true;
	}
	if (!has_daemon(s)) {
		(void)unlink(DELEGATE_SOCKET); /* S2: the exit releases the lock */
		companions_stop(s->paths);
		return false;
	}
	run_round(s);
	(void)flock(s->commands_lock, LOCK_UN);
	return true;
}

void supervisor_run(const struct paths *p, supervisor_chore *chore)
{
	static struct supervisor s; /* too large for the stack */
	const char *starting = getenv(STARTING_PID);
	char why[COMPANION_WHY], path[PATHS_MAX + 16];

	closefrom(STDERR_FILENO + 1);
	client_log_to_stderr(); /* Its jobs share its log. */
	(void)snprintf(path, sizeof(path), "%s/" COMPANIONS_LOCK_FILE, p->data);
	s = (struct supervisor){.paths = p,
				.chore = chore,
				.commands_lock = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600),
				.count = FIRST_COMPANION,
				.timeout_ms = REST_MS,
				.failed = json_object()};
	s.events[LISTENER].events = s.events[DAEMON].events = POLLIN;
	s.events[DAEMON].fd = open_process(starting ? strtol(starting, NULL, 10) : 0);
	(void)unsetenv(STARTING_PID);
	(void)!paths_make(delegate_directory(p));
	const struct companion_place place = {NAME, delegate_directory(p), DELEGATE_SOCKET,
					      SOCK_STREAM};
	const enum err e = companion_listen(&place, &s.own_lock, &s.events[LISTENER].fd, why);

	if (e && e != ERR_BUSY)
		(void)client_fail(EXIT_FAILED, "cannot supervise the companions: %s", why);
	if (e)
		return;
	(void)has_daemon(&s);
	release_caller();
	while (step(&s))
		continue;
}
