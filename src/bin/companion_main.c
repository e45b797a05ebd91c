// SPDX-License-Identifier: MIT
/* companion_main.c - see companion_main.h */
#include "bin/companion_main.h"
#include "base/escape.h"
#include "config/exits.h"
#include "os/fdio.h"
#include "os/rand.h"
#include <fcntl.h>
#include <getopt.h>
#include <peerfs_version.h>
#include <sys/resource.h>
#include <sys/stat.h>

#define LOG_FILE "log"
#define LOG_MAX (1 << 20)

static const struct supervisor_program *program;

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
	struct supervisor s;
	char why[COMPANION_WHY];

	if (supervisor_open(&s, program, dir, why))
		return complain(why);
	supervisor_run(&s);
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
	struct supervisor s;
	char why[COMPANION_WHY];

	(void)setsid();
	const enum err e = supervisor_open(&s, program, dir, why);

	if (e && e != ERR_BUSY)
		return complain(why);
	if (!e)
		redirect_output();
	const bool is_awaited = write(ready_fd, "", 1) == 1;

	(void)close(ready_fd);
	if (!e)
		supervisor_run(&s);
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
	rand_init();
}

int companion_main(const struct supervisor_program *own, const char *summary, int argc, char **argv)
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
