// SPDX-License-Identifier: MIT
/*
 * running_hooks.c - end the hooks that run beside a device's daemon
 *
 * A hook follows its daemon across a restart, so it would outlive an upgrade.  It records no
 * process ID, but it has its lock or its log open, and those are in the device's data directory.
 * Each hook resumes its work after a crash, and therefore also after this.
 */
#include "cli/mounts/running_hooks.h"
#include "base/bytes.h"
#include "base/cleanup.h"
#include "cli/client/mount_state.h"
#include "cli/term/output.h"
#include "os/companion.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include <libgen.h>
#include <sys/syscall.h>

#define HOOK "peerfs\0daemon\0hook"

/* process is a directory in /proc. */
static bool is_hook(int process)
{
	static const char *const events[] = {"disks", "metered", "offers"};
	auto_fd fd = openat(process, "cmdline", O_RDONLY | O_CLOEXEC);
	char words[64] = "";

	if (fd < 0 || read(fd, words, sizeof(words) - 1) <= 0)
		return false;
	if (memcmp(words, HOOK, sizeof(HOOK)) != 0)
		return false;
	for (size_t i = 0; i < ARRAY_LEN(events); i++)
		if (strcmp(words + sizeof(HOOK), events[i]) == 0)
			return true;
	return false;
}

static bool has_file_in(int process, const char *dir)
{
	auto_dirlist descriptors = dirlist_open(process, "fd");

	while (dirlist_next(&descriptors)) {
		char path[PATHS_MAX] = "";

		if (readlinkat(descriptors.fd, descriptors.name, path, sizeof(path) - 1) > 0 &&
		    strcmp(dirname(path), dir) == 0)
			return true;
	}
	return false;
}

static void end_if_hook(const struct dirlist *processes, const char *data)
{
	auto_fd process = openat(processes->fd, processes->name, O_PATH | O_CLOEXEC);

	if (!is_hook(process))
		return;
	/* The second check fails if the number has meanwhile gone to another process. */
	auto_fd pid_fd = (int)syscall(SYS_pidfd_open, (pid_t)strtol(processes->name, NULL, 10), 0);

	if (pid_fd >= 0 && has_file_in(process, data) && !companion_end_process(pid_fd))
		output_warn("cannot end the earlier daemon's hook (process %s): %s",
			    processes->name, strerror(errno));
}

void running_hooks_end(const struct paths *p)
{
	auto_lock lock = mount_state_lock(p);
	auto_free char *data = realpath(p->data, NULL);
	auto_dirlist processes = dirlist_open(AT_FDCWD, "/proc");

	while (data && dirlist_next(&processes))
		end_if_hook(&processes, data);
}
