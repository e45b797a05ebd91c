// SPDX-License-Identifier: MIT
/* program.c - see program.h */
#include "os/program.h"
#include "base/bytes.h"
#include "base/cleanup.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

bool program_find(const char *name, char ret[PATHS_MAX])
{
	static const char *const places[] = {"", "../sbin/", "../bin/"};
	const char *path = getenv("PATH");
	char self[PATHS_MAX];
	ssize_t n = readlink("/proc/self/exe", self, sizeof(self) - 1);
	int len = PATHS_MAX;

	self[n > 0 ? n : 0] = 0;
	char *slash = strrchr(self, '/');

	if (slash)
		slash[1] = 0;
	for (size_t i = 0; slash && i < ARRAY_LEN(places); i++) {
		len = snprintf(ret, PATHS_MAX, "%s%s%s", self, places[i], name);
		if (len < PATHS_MAX && access(ret, X_OK) == 0)
			return true;
	}
	for (const char *at = path ? path : "/usr/sbin:/usr/bin"; *at;) {
		size_t part = strcspn(at, ":");

		len = snprintf(ret, PATHS_MAX, "%.*s/%s", (int)part, at, name);
		if (part && len < PATHS_MAX && access(ret, X_OK) == 0)
			return true;
		at += part + (at[part] == ':');
	}
	errno = ENOENT;
	return false;
}

/* Fork with a pipe from the child to the parent.  Each gets its end in *ret_end. */
static pid_t fork_with_pipe(int *ret_end)
{
	struct sigaction action;
	int ends[2];

	/* There is no exit status while SIGCHLD is ignored, which a process can inherit. */
	if (sigaction(SIGCHLD, NULL, &action) == 0 && action.sa_handler == SIG_IGN)
		(void)signal(SIGCHLD, SIG_DFL);
	if (pipe2(ends, O_CLOEXEC) < 0)
		return -1;
	const pid_t child = fork();

	(void)close(ends[child != 0]);
	*ret_end = ends[child == 0];
	return child;
}

/* Returns only on failure. */
static void become(const char *const argv[], const int fds[3], void (*prepare)(void))
{
	int copies[3];
	sigset_t none;

	/* Copy first, because a source may have the number of a target. */
	for (int i = 0; i < 3; i++)
		copies[i] = fcntl(fds[i], F_DUPFD_CLOEXEC, 3);
	for (int i = 0; i < 3; i++)
		if (dup2(copies[i] < 0 ? open("/dev/null", O_RDWR | O_CLOEXEC) : copies[i], i) < 0)
			return;
	(void)sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, NULL);
	if (prepare)
		prepare();
	/* execvp() would pass a damaged program to the shell, for which an empty file succeeds. */
	(void)(strchr(argv[0], '/') ? execv : execvp)(argv[0], (char *const *)(uintptr_t)argv);
}

pid_t program_start(const char *const argv[], const int fds[3], void (*prepare)(void))
{
	auto_fd end = -1;
	const pid_t child = fork_with_pipe(&end);
	int error;

	if (child == 0) {
		end = fcntl(end, F_DUPFD_CLOEXEC, 3);
		become(argv, fds, prepare);
		(void)!write(end, &errno, sizeof(errno));
		_exit(EXIT_FAILURE);
	}
	if (child < 0 || TEMP_FAILURE_RETRY(read(end, &error, sizeof(error))) <= 0)
		return child;
	(void)program_wait(child);
	errno = error;
	return -1;
}

int program_wait(pid_t child)
{
	int status;

	if (child <= 0 || TEMP_FAILURE_RETRY(waitpid(child, &status, 0)) < 0)
		return -1;
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

static void read_to_end(int fd, struct wr *to)
{
	char buffer[1024];

	for (ssize_t n; (n = TEMP_FAILURE_RETRY(read(fd, buffer, sizeof(buffer)))) > 0;)
		wr_raw(to, buffer, (size_t)n);
}

int program_run(const char *const argv[], void (*prepare)(void), struct wr *output, char *message,
		size_t size)
{
	auto_fd file = output ? memfd_create("output", MFD_CLOEXEC) : -1;
	auto_wr errors = {0};
	int ends[2] = {-1, -1};
	pid_t child = -1;

	if ((!output || file >= 0) && pipe2(ends, O_CLOEXEC) == 0)
		child = program_start(argv, (int[]){-1, output ? file : ends[1], ends[1]}, prepare);
	auto_fd from = ends[0];
	const int error = child < 0 ? errno : ENOMEM;

	fdio_cleanup(&ends[1]);
	read_to_end(from, &errors);
	wr_u8(&errors, 0);
	const int code = program_wait(child);

	if (output && lseek(file, 0, SEEK_SET) == 0)
		read_to_end(file, output);
	if (code < 0 || errors.bad || (output && output->bad)) {
		(void)snprintf(message, size, "cannot run %s: %s", argv[0], strerror(error));
		return -1;
	}
	(void)snprintf(message, size, "%.*s", (int)strcspn((char *)errors.at, "\n"),
		       (char *)errors.at);
	return code;
}

int program_call(int (*function)(void *arg), void *arg, size_t size)
{
	auto_fd end = -1;

	(void)fflush(NULL);
	const pid_t child = fork_with_pipe(&end);
	const int code = child ? program_wait(child) : function(arg);

	if (child == 0)
		_exit(code ? code : write(end, arg, size) < 0);
	return !code && read(end, arg, size) != (ssize_t)size ? -1 : code;
}
