// SPDX-License-Identifier: MIT
/* systemctl.c - run "systemctl --user" */
#include "cli/mounts/systemctl.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <stdarg.h>
#include <sys/stat.h>
#include <sys/wait.h>

/* Point the environment at this user's service manager.  cron and sudo leave XDG_RUNTIME_DIR unset,
 * and su leaves that of another user. */
static void find_manager(void)
{
	const char *runtime = getenv("XDG_RUNTIME_DIR");
	char usual[32];
	struct stat st;

	if (runtime && stat(runtime, &st) == 0 && st.st_uid == geteuid())
		return;
	(void)snprintf(usual, sizeof(usual), "/run/user/%u", (unsigned)geteuid());
	(void)setenv("XDG_RUNTIME_DIR", usual, 1);
	(void)unsetenv("DBUS_SESSION_BUS_ADDRESS");
}

static void run_child(char *const argv[], int output)
{
	(void)dup2(output, STDOUT_FILENO);
	(void)dup2(output, STDERR_FILENO);
	find_manager();
	(void)execvp(argv[0], argv);
	(void)dprintf(STDERR_FILENO, "cannot run systemctl: %s\n", strerror(errno));
	_exit(1);
}

static void read_first_line(int fd, struct systemctl_output *ret)
{
	char rest[256];
	size_t len = 0;

	for (ssize_t n; (n = read(fd, ret->text + len, sizeof(ret->text) - 1 - len)) > 0;)
		len += (size_t)n;
	while (read(fd, rest, sizeof(rest)) > 0)
		continue;
	ret->text[len] = 0;
	ret->text[strcspn(ret->text, "\n")] = 0;
}

bool systemctl(struct systemctl_output *ret, ...)
{
	char program[] = "systemctl", user[] = "--user", *argv[8] = {program, user};
	int ends[2], status = -1;
	va_list args;

	va_start(args, ret);
	for (size_t i = 2; i + 1 < ARRAY_LEN(argv) && argv[i - 1]; i++)
		argv[i] = va_arg(args, char *);
	va_end(args);
	if (pipe2(ends, O_CLOEXEC) < 0) {
		(void)snprintf(ret->text, sizeof(ret->text), "%s", strerror(errno));
		return false;
	}
	const pid_t child = fork();

	if (child == 0)
		run_child(argv, ends[1]);
	(void)close(ends[1]);
	read_first_line(ends[0], ret);
	(void)close(ends[0]);
	return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}
