// SPDX-License-Identifier: MIT
/* program.c - see program.h */
#include "os/program.h"
#include "base/bytes.h"
#include <unistd.h>

bool program_find(const char *name, char ret[PATHS_MAX])
{
	static const char *const places[] = {"", "../sbin/"};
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
