// SPDX-License-Identifier: MIT
/*
 * isolate.c - run a function in a child process, with a deadline
 *
 * A system call on a dead mount or a failing disk may never return, and may even ignore SIGKILL.
 * So a child that is late is killed but not awaited.  It holds none of the standard streams, whose
 * readers would otherwise wait for it.
 */
#include "cli/doctor/isolate.h"
#include "os/ctl.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>

static void run_child(json_t *(*work)(const void *arg), const void *arg, int socket)
{
	struct ctl parent = {.fd = fcntl(socket, F_DUPFD_CLOEXEC, STDERR_FILENO + 1), .passed = -1};
	const int null = open("/dev/null", O_RDWR | O_CLOEXEC);

	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		if (dup2(null, fd) < 0)
			(void)close(fd);
	_exit(ctl_send(&parent, work(arg), -1) ? 1 : 0);
}

enum err isolate_run(json_t *(*work)(const void *arg), const void *arg, int timeout_ms,
		     json_t **ret)
{
	int ends[2];

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
		return fdio_errno(errno);
	struct ctl result = {.fd = ends[0], .passed = -1};
	const pid_t child = fork();

	if (child == 0)
		run_child(work, arg, ends[1]);
	(void)close(ends[1]);
	const enum err e = child < 0 ? fail(ERR_NOMEM) : ctl_receive(&result, timeout_ms, ret);

	ctl_close(&result);
	if (child > 0 && e)
		(void)kill(child, SIGKILL);
	if (child > 0)
		(void)waitpid(child, NULL, e ? WNOHANG : 0);
	return e;
}
