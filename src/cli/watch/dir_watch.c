// SPDX-License-Identifier: MIT
/* dir_watch.c - see dir_watch.h */
#include "cli/watch/dir_watch.h"
#include "cli/client/client.h"
#include <sys/inotify.h>
#include <unistd.h>

enum exits dir_watch_open(int *ret_fd)
{
	*ret_fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
	if (*ret_fd >= 0)
		return EXIT_DONE;
	return client_fail(EXIT_FAILED,
			   "cannot watch for changes: %s. Raise fs.inotify.max_user_instances with "
			   "sysctl.",
			   strerror(errno));
}

void dir_watch_arm(int fd, const char *dir, uint32_t mask)
{
	char events[4096], watched[PATHS_MAX] = "", nearest[PATHS_MAX];

	while (read(fd, events, sizeof(events)) > 0)
		continue;
	/* A directory further down may be created before the watch is in place. */
	for (paths_nearest(dir, nearest); strcmp(nearest, watched) != 0;
	     paths_nearest(dir, nearest)) {
		const uint32_t wanted = strcmp(nearest, dir) == 0 ? mask : 0;

		(void)inotify_add_watch(fd, nearest,
					wanted | IN_CREATE | IN_MOVED_TO | IN_DELETE_SELF);
		memcpy(watched, nearest, sizeof(watched));
	}
}
