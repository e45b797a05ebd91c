// SPDX-License-Identifier: MIT
/* system_unit.c - the system units peerfs@USER and peerfs-helper, which only root can control */
#include "cli/mounts/system_unit.h"
#include "cli/mounts/account.h"
#include "cli/mounts/unit_file.h"
#include "os/program.h"
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define TEMPLATE "peerfs@"
#define HELPER_USER "peerfs"
#define SUFFIX ".service"

static bool is_enabled(const char *unit)
{
	char link[SYSTEM_UNIT_MAX + 64];
	struct stat st;

	(void)snprintf(link, sizeof(link), "/etc/systemd/system/multi-user.target.wants/%s" SUFFIX,
		       unit);
	return lstat(link, &st) == 0;
}

bool system_unit_name(char ret[SYSTEM_UNIT_MAX])
{
	const char *user = account_name();

	(void)snprintf(ret, SYSTEM_UNIT_MAX, TEMPLATE "%s", user);
	if (strcmp(user, HELPER_USER) == 0 && !is_enabled(ret))
		(void)snprintf(ret, SYSTEM_UNIT_MAX, SYSTEM_UNIT_HELPER);
	return unit_file_is_usual_device();
}

bool system_unit_enabled(char ret[SYSTEM_UNIT_MAX])
{
	return system_unit_name(ret) && is_enabled(ret);
}

bool system_unit_has_failed(const char *unit)
{
	const char *argv[] = {"systemctl", "is-failed", unit, NULL};
	char said[64];

	return program_run(argv, NULL, NULL, said, sizeof(said)) == 0 &&
	       strcmp(said, "failed") == 0;
}

bool system_unit_file(const char *unit, char ret[PATHS_MAX])
{
	const char *argv[] = {"systemctl", "show", "--value", "-p", "FragmentPath", unit, NULL};

	return program_run(argv, NULL, NULL, ret, PATHS_MAX) == 0;
}

/* Copy the unit's name from a line such as "0::/system.slice/peerfs-helper.service". */
static bool parse_cgroup(const char *line, char ret[SYSTEM_UNIT_MAX])
{
	const char *slash = strrchr(line, '/');
	const char *end = slash ? strstr(slash, SUFFIX "\n") : NULL;

	if (!end)
		return false;
	(void)snprintf(ret, SYSTEM_UNIT_MAX, "%.*s", (int)(end - slash - 1), slash + 1);
	return strncmp(ret, TEMPLATE, strlen(TEMPLATE)) == 0 ||
	       strcmp(ret, SYSTEM_UNIT_HELPER) == 0;
}

bool system_unit_of(long process, char ret[SYSTEM_UNIT_MAX])
{
	char path[64], line[1024];
	bool found = false;

	(void)snprintf(path, sizeof(path), "/proc/%ld/cgroup", process);
	FILE *groups = fopen(path, "re");

	if (!groups)
		return false;
	while (!found && fgets(line, sizeof(line), groups))
		found = parse_cgroup(line, ret);
	(void)fclose(groups);
	return found;
}
