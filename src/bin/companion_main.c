// SPDX-License-Identifier: MIT
/*
 * companion_main.c - see companion_main.h
 *
 * A confined worker can neither read new settings nor start afresh.  So the main process owns the
 * lock and the socket, and forks one worker after another; callers wait meanwhile instead of
 * failing.  It never reads from the socket or the network.
 */
#include "bin/companion_main.h"
#include "base/duration.h"
#include "base/escape.h"
#include "config/exits.h"
#include "os/clock.h"
#include "os/crash.h"
#include "os/fdio.h"
#include "os/rand.h"
#include "os/report.h"
#include <fcntl.h>
#include <getopt.h>
#include <peerfs_version.h>
#include <poll.h>
#include <signal.h>
#include <sys/inotify.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>

#define LOG_FILE "log"
#define LOG_MAX (1 << 20)
#define PAUSE_FIRST (SECOND_USEC / 20)
#define PAUSE_MAX (10 * SECOND_USEC)
#define STABLE_AFTER (60 * SECOND_USEC) /* a crash after this long is not part of a series */

struct server {
	const char *dir;
	int lock_fd, listener, signal_fd, watch_fd;
	pid_t worker; /* or 0 */
	uint64_t started_at, restart_at, pause; /* microseconds */
};

static const struct companion_program *program;

/* ---- the worker ---- */

static enum err open_server(struct server *s, const char *dir, char why[COMPANION_WHY])
{
	const struct companion_place place = {program->name, dir, program->socket,
					      program->socket_type};
	sigset_t signals;

	(void)signal(SIGPIPE, SIG_IGN);
	(void)signal(SIGCHLD, SIG_DFL);
	(void)sigemptyset(&signals);
	(void)sigaddset(&signals, SIGTERM);
	(void)sigaddset(&signals, SIGINT);
	(void)sigaddset(&signals, SIGCHLD);
	(void)sigprocmask(SIG_SETMASK, &signals, NULL);
	*s = (struct server){.dir = dir,
			     .signal_fd = signalfd(-1, &signals, SFD_NONBLOCK | SFD_CLOEXEC)};
	if (s->signal_fd < 0) {
		(void)snprintf(why, COMPANION_WHY, "cannot serve %s: %s", dir, strerror(errno));
		return fail(ERR_IO);
	}
	enum err e = program->prepare(dir, why);

	if (e || (e = companion_listen(&place, &s->lock_fd, &s->listener, why)))
		return e;
	/* Without inotify, the removal is noticed when the worker exits. */
	s->watch_fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	(void)inotify_add_watch(s->watch_fd, ".", IN_DELETE | IN_MOVED_FROM);
	return ERR_OK;
}

static void delay_restart(struct server *s)
{
	const uint64_t now = clock_usec();

	s->pause = now - s->started_at > STABLE_AFTER
			   ? 0
			   : MIN(MAX(2 * s->pause, PAUSE_FIRST), PAUSE_MAX);
	s->restart_at = now + s->pause;
}

[[noreturn]] static void become_worker(const struct server *s, pid_t parent)
{
	sigset_t none;

	if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent)
		_exit(EXIT_FAILURE);
	(void)close(s->lock_fd);
	(void)close(s->signal_fd);
	fdio_cleanup(&s->watch_fd);
	(void)sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, NULL);
	program->run_worker(s->listener, s->dir);
	_exit(EXIT_FAILURE);
}

static void start_worker(struct server *s)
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

static void reap_worker(struct server *s)
{
	int status;

	if (!s->worker || waitpid(s->worker, &status, WNOHANG) <= 0)
		return;
	s->worker = 0;
	if (WIFEXITED(status) && WEXITSTATUS(status) == COMPANION_EXIT_RESTART)
		return;
	if (WIFSIGNALED(status))
		report(REPORT_ERROR, "the worker was killed by signal %d", WTERMSIG(status));
	else
		report(REPORT_ERROR, "the worker exited with status %d", WEXITSTATUS(status));
	delay_restart(s);
}

/* Wait for the next event.  Returns false if it is a request to stop. */
static bool await_event(const struct server *s)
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

/* Serve until SIGTERM or SIGINT arrives, or the needed file is removed. */
static void serve(struct server *s)
{
	do {
		companion_hold_changes(s->lock_fd, true);
		if (access(program->needed_file, F_OK) < 0 && errno == ENOENT)
			break;
		companion_hold_changes(s->lock_fd, false);
		reap_worker(s);
		if (!s->worker && clock_usec() >= s->restart_at)
			start_worker(s);
	} while (await_event(s));
	companion_hold_changes(s->lock_fd, true); /* The exit releases it. */
	(void)unlink(program->socket);
	if (s->worker && kill(s->worker, SIGKILL) == 0)
		(void)waitpid(s->worker, NULL, 0);
}

/* ---- the command line ---- */

static enum exits complain(const char *why)
{
	char safe[COMPANION_WHY];

	(void)escape_text(bytes_text(why), safe, sizeof(safe));
	(void)fprintf(stderr, "%s: %s\n", program->name, safe);
	return EXIT_FAILED;
}

static enum exits cannot_detach(void)
{
	char why[COMPANION_WHY];

	(void)snprintf(why, sizeof(why), "cannot start in the background: %s", strerror(errno));
	return complain(why);
}

static enum exits usage(FILE *to, const char *summary, enum exits status)
{
	(void)fprintf(to,
		      "usage: %s [--foreground | --stop] DIR\n"
		      "       %s --version | --help\n"
		      "%s\n"
		      "peerfs starts it when needed.  See %s(8).\n",
		      program->name, program->name, summary, program->name);
	return status;
}

static enum exits stop(const char *dir)
{
	char why[COMPANION_WHY];

	return companion_stop(program->name, dir, why) ? complain(why) : EXIT_DONE;
}

static enum exits serve_in_foreground(const char *dir)
{
	struct server s;
	char why[COMPANION_WHY];

	if (open_server(&s, dir, why))
		return complain(why);
	serve(&s);
	return EXIT_DONE;
}

static void limit_log(int fd)
{
	struct stat file;

	if (fstat(fd, &file) < 0)
		return;
	if (file.st_size <= LOG_MAX)
		return;
	if (ftruncate(fd, 0) < 0)
		(void)unlink(LOG_FILE);
}

/* Release the caller's terminal or pipes.  A full disk must not prevent the start. */
static void redirect_output(void)
{
	auto_fd null = open("/dev/null", O_RDWR | O_CLOEXEC);
	auto_fd log = open(LOG_FILE, O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_CLOEXEC, 0600);

	if (log >= 0)
		limit_log(log);
	(void)dup2(null, STDIN_FILENO);
	(void)dup2(null, STDOUT_FILENO);
	(void)dup2(log >= 0 ? log : null, STDERR_FILENO);
}

/* The child writes one byte to ready_fd if it, or another process, serves the directory. */
static enum exits serve_as_child(const char *dir, int ready_fd)
{
	struct server s;
	char why[COMPANION_WHY];

	(void)setsid();
	const enum err e = open_server(&s, dir, why);

	if (e && e != ERR_BUSY)
		return complain(why);
	if (!e)
		redirect_output();
	const bool is_awaited = write(ready_fd, "", 1) == 1;

	(void)close(ready_fd);
	if (!e)
		serve(&s);
	return is_awaited ? EXIT_DONE : EXIT_FAILED;
}

static enum exits serve_in_background(const char *dir)
{
	int ready[2];
	char byte;

	if (pipe2(ready, O_CLOEXEC) < 0)
		return cannot_detach();
	const pid_t child = fork();

	if (child < 0)
		return cannot_detach();
	(void)close(ready[child ? 1 : 0]);
	if (!child)
		return serve_as_child(dir, ready[1]);
	return TEMP_FAILURE_RETRY(read(ready[0], &byte, 1)) == 1 ? EXIT_DONE : EXIT_FAILED;
}

/* Keep nothing of the caller open, and keep secrets out of core files. */
static void prepare(void)
{
	while (fcntl(STDIN_FILENO, F_GETFD) < 0 || fcntl(STDOUT_FILENO, F_GETFD) < 0 ||
	       fcntl(STDERR_FILENO, F_GETFD) < 0)
		if (open("/dev/null", O_RDWR | O_CLOEXEC) < 0)
			break;
	closefrom(STDERR_FILENO + 1);
	(void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
	crash_init();
	rand_init();
}

int companion_main(const struct companion_program *own, const char *summary, int argc, char **argv)
{
	static const struct option options[] = {{"foreground", no_argument, NULL, 'f'},
						{"stop", no_argument, NULL, 's'},
						{"version", no_argument, NULL, 'v'},
						{"help", no_argument, NULL, 'h'},
						{NULL, 0, NULL, 0}};
	int option, mode = 0;

	program = own;
	while ((option = getopt_long(argc, argv, "h", options, NULL)) != -1) {
		if (option == 'h')
			return (int)usage(stdout, summary, EXIT_DONE);
		if (option == 'v')
			return printf("%s " PEERFS_VERSION "\n", program->name) < 0 ? EXIT_FAILED
										    : EXIT_DONE;
		if (option == '?')
			return (int)usage(stderr, summary, EXIT_USAGE);
		if (mode && mode != option) /* both --foreground and --stop */
			return (int)usage(stderr, summary, EXIT_USAGE);
		mode = option;
	}
	if (optind + 1 != argc)
		return (int)usage(stderr, summary, EXIT_USAGE);
	const char *dir = argv[optind];

	prepare();
	if (mode == 's')
		return (int)stop(dir);
	return (int)(mode == 'f' ? serve_in_foreground(dir) : serve_in_background(dir));
}
