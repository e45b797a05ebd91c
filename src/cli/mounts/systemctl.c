// SPDX-License-Identifier: MIT
/* systemctl.c - run "systemctl --user" */
#include "cli/mounts/systemctl.h"
#include "os/program.h"
#include <stdarg.h>
#include <sys/stat.h>
#include <unistd.h>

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

bool systemctl(struct systemctl_output *ret, ...)
{
	const char *argv[8] = {"systemctl", "--user"};
	va_list args;

	va_start(args, ret);
	for (size_t i = 2; i + 1 < ARRAY_LEN(argv) && argv[i - 1]; i++)
		argv[i] = va_arg(args, char *);
	va_end(args);
	return program_run(argv, find_manager, NULL, ret->text, sizeof(ret->text)) == 0;
}
