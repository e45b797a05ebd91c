// SPDX-License-Identifier: MIT
/*
 * supervisor.c - see supervisor.h
 *
 * The supervisor never reads from the socket or the network.  It keeps the socket open while a
 * worker is replaced, so callers wait instead of failing.
 *
 * It starts, and decides to end, only while it holds LOCK_CHANGING.  A process that holds that
 * lock and finds LOCK_RUNNING taken therefore knows that the owner listens, and will not end
 * because the needed file was removed earlier.
 */
#include "os/supervisor.h"
#include "base/duration.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/report.h"
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/inotify.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>

#define PAUSE_FIRST (SECOND_USEC / 20)
#define PAUSE_MAX (10 * SECOND_USEC)
#define STABLE_AFTER (60 * SECOND_USEC) /* a crash after this long is not part of a series */
#define BACKLOG 128

/* The bytes of COMPANION_LOCK_FILE. */
enum lock_byte { LOCK_RUNNING, LOCK_CHANGING };

static int lock(const struct supervisor *s, int command, short type, enum lock_byte byte)
{
	struct flock range = {.l_type = type, .l_start = byte, .l_len = 1};

	return (int)TEMP_FAILURE_RETRY(fcntl(s->lock_fd, command, &range));
}

static enum err cannot(const struct supervisor *s, const char *action, char *why)
{
	const int error = errno;

	(void)snprintf(why, COMPANION_WHY, "cannot %s %s: %s", action, s->dir, strerror(error));
	return fdio_errno(error);
}

static enum err take_locks(struct supervisor *s, char *why)
{
	s->lock_fd = open(COMPANION_LOCK_FILE, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (s->lock_fd < 0 || lock(s, F_SETLKW, F_WRLCK, LOCK_CHANGING) < 0)
		return cannot(s, "lock", why);
	if (lock(s, F_SETLK, F_WRLCK, LOCK_RUNNING) == 0)
		return ERR_OK;
	if (errno != EAGAIN && errno != EACCES)
		return cannot(s, "lock", why);
	(void)snprintf(why, COMPANION_WHY, "another %s is serving %s", s->program->name, s->dir);
	return fail(ERR_BUSY);
}

static enum err listen_on_socket(struct supervisor *s, char *why)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};

	(void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", s->program->socket);
	(void)unlink(s->program->socket);
	s->listener = socket(AF_UNIX, s->program->socket_type | SOCK_CLOEXEC, 0);
	if (s->listener < 0 ||
	    bind(s->listener, (const struct sockaddr *)&address, sizeof(address)) < 0 ||
	    listen(s->listener, BACKLOG) < 0)
		return cannot(s, "create a socket in", why);
	return ERR_OK;
}

static enum err watch(struct supervisor *s, char *why)
{
	sigset_t signals;

	(void)signal(SIGPIPE, SIG_IGN);
	(void)signal(SIGCHLD, SIG_DFL);
	(void)sigemptyset(&signals);
	(void)sigaddset(&signals, SIGTERM);
	(void)sigaddset(&signals, SIGINT);
	(void)sigaddset(&signals, SIGCHLD);
	(void)sigprocmask(SIG_SETMASK, &signals, NULL);
	s->signal_fd = signalfd(-1, &signals, SFD_NONBLOCK | SFD_CLOEXEC);
	if (s->signal_fd < 0)
		return cannot(s, "serve", why);
	/* Without inotify, the removal is noticed when the worker exits. */
	s->watch_fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	if (s->watch_fd >= 0)
		(void)inotify_add_watch(s->watch_fd, ".", IN_DELETE | IN_MOVED_FROM);
	return ERR_OK;
}

static enum err check_directory(const struct supervisor *s, char *why)
{
	struct stat dir;
	const enum err e = s->program->prepare(s->dir, why);

	if (e)
		return e;
	if (chdir(s->dir) < 0 || stat(".", &dir) < 0)
		return cannot(s, "open", why);
	/* Its owner could not use a socket of another user. */
	if (dir.st_uid != geteuid()) {
		(void)snprintf(why, COMPANION_WHY,
			       "cannot serve %s: it belongs to another user. Run the command as "
			       "that user.",
			       s->dir);
		return fail(ERR_REFUSED);
	}
	if (dir.st_mode & 077 && chmod(".", 0700) < 0)
		return cannot(s, "protect", why);
	return ERR_OK;
}

enum err supervisor_open(struct supervisor *s, const struct supervisor_program *program,
			 const char *dir, char why[COMPANION_WHY])
{
	*s = (struct supervisor){.program = program, .dir = dir};
	(void)umask(077);
	enum err e = check_directory(s, why);

	if (e || (e = take_locks(s, why)) || (e = watch(s, why)) || (e = listen_on_socket(s, why)))
		return e;
	(void)lock(s, F_SETLK, F_UNLCK, LOCK_CHANGING);
	return ERR_OK;
}

static void delay_restart(struct supervisor *s)
{
	const uint64_t now = clock_usec();

	s->pause = now - s->started_at > STABLE_AFTER
			   ? 0
			   : MIN(MAX(2 * s->pause, PAUSE_FIRST), PAUSE_MAX);
	s->restart_at = now + s->pause;
}

static _Noreturn void become_worker(const struct supervisor *s, pid_t parent)
{
	sigset_t none;

	if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent)
		_exit(EXIT_FAILURE);
	(void)close(s->lock_fd);
	(void)close(s->signal_fd);
	fdio_cleanup(&s->watch_fd);
	(void)sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, NULL);
	s->program->run_worker(s->listener, s->dir);
	_exit(EXIT_FAILURE);
}

static void start_worker(struct supervisor *s)
{
	const pid_t self = getpid(), pid = fork();

	if (pid == 0)
		become_worker(s, self);
	s->started_at = clock_usec();
	s->worker = MAX(pid, 0);
	if (pid > 0)
		return;
	report(REPORT_ERROR, "cannot start a worker: %s", strerror(errno));
	delay_restart(s);
}

static void reap_worker(struct supervisor *s)
{
	int status;

	if (!s->worker || waitpid(s->worker, &status, WNOHANG) <= 0)
		return;
	s->worker = 0;
	if (WIFEXITED(status) && WEXITSTATUS(status) == SUPERVISOR_EXIT_RESTART)
		return;
	if (WIFSIGNALED(status))
		report(REPORT_ERROR, "the worker was killed by signal %d", WTERMSIG(status));
	else
		report(REPORT_ERROR, "the worker exited with status %d", WEXITSTATUS(status));
	delay_restart(s);
}

/* Wait for the next event.  Returns false if it is a request to stop. */
static bool await_event(const struct supervisor *s)
{
	struct pollfd fds[] = {{.fd = s->signal_fd, .events = POLLIN},
			       {.fd = s->watch_fd, .events = POLLIN}};
	const uint64_t now = clock_usec(), pause = s->restart_at > now ? s->restart_at - now : 0;
	struct signalfd_siginfo info;
	char events[4096];

	(void)poll(fds, ARRAY_LEN(fds), s->worker ? -1 : (int)(pause / 1000 + 1));
	while (read(s->watch_fd, events, sizeof(events)) > 0)
		continue;
	while (read(s->signal_fd, &info, sizeof(info)) == sizeof(info))
		if (info.ssi_signo != SIGCHLD)
			return false;
	return true;
}

/* Keep LOCK_CHANGING if the result is false. */
static bool is_needed(const struct supervisor *s)
{
	(void)lock(s, F_SETLKW, F_WRLCK, LOCK_CHANGING);
	if (access(s->program->needed_file, F_OK) < 0 && errno == ENOENT)
		return false;
	(void)lock(s, F_SETLK, F_UNLCK, LOCK_CHANGING);
	return true;
}

void supervisor_run(struct supervisor *s)
{
	while (is_needed(s)) {
		reap_worker(s);
		if (!s->worker && clock_usec() >= s->restart_at)
			start_worker(s);
		if (!await_event(s))
			break;
	}
	(void)lock(s, F_SETLKW, F_WRLCK, LOCK_CHANGING);
	(void)unlink(s->program->socket);
	if (s->worker && kill(s->worker, SIGKILL) == 0)
		(void)waitpid(s->worker, NULL, 0);
}
