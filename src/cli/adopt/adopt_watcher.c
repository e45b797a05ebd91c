// SPDX-License-Identifier: MIT
/*
 * adopt_watcher.c - find a sync program that is running on a directory
 *
 * An adoption replaces the directory by an empty mount, and then fills that.  A sync program would
 * delete its own copies meanwhile.  Such programs have an inotify watch on each directory that they
 * sync, which /proc/PID/fdinfo lists (proc(5)).  Unlike their marker files, a watch also shows on a
 * subdirectory, and ends when the program stops syncing it.
 */
#include "cli/adopt/adopt_watcher.h"
#include "base/bytes.h"
#include "cli/client/client.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include <stdio.h>
#include <sys/stat.h>

static const struct program {
	const char *process, *name;
	const char *marker; /* it does nothing while this is missing, and it is adopted last */
} programs[] = {
	{"dropbox", "Dropbox", NULL},
	{"maestral", "Maestral", NULL},
	{"nextcloud", "Nextcloud", NULL},
	{"owncloud", "ownCloud", NULL},
	{"rslsync", "Resilio Sync", NULL},
	{"seaf-daemon", "Seafile", NULL},
	{"megasync", "MEGA", NULL},
	{"onedrive", "OneDrive", NULL},
	{"syncthing", "Syncthing", ".stfolder"},
};

/* Return the sync program that a directory in /proc belongs to, or NULL. */
static const struct program *identify(int process)
{
	auto_fd comm = openat(process, "comm", O_RDONLY | O_CLOEXEC);
	char name[32] = "";

	if (comm < 0 || read(comm, name, sizeof(name) - 1) <= 0)
		return NULL;
	name[strcspn(name, "\n")] = 0;
	for (size_t i = 0; i < ARRAY_LEN(programs); i++)
		if (strcmp(name, programs[i].process) == 0)
			return &programs[i];
	return NULL;
}

/* The device numbers are not compared, because on btrfs that of stat(2) is another.  An equal inode
 * number on a second disk only makes the user quit the program for a while. */
static bool lists_watch(const char *process, const char *descriptor, ino_t inode)
{
	char path[sizeof("/proc//fdinfo/") + NAME_MAX + NAME_MAX], field[32], line[256];
	bool is_found = false;

	(void)snprintf(path, sizeof(path), "/proc/%s/fdinfo/%s", process, descriptor);
	(void)snprintf(field, sizeof(field), " ino:%jx ", (uintmax_t)inode);
	FILE *info = fopen(path, "re");

	if (!info)
		return false;
	while (!is_found && fgets(line, sizeof(line), info))
		is_found = bytes_prefix(bytes_text(line), bytes_text("inotify ")) &&
			   strstr(line, field);
	(void)fclose(info);
	return is_found;
}

/* Return the sync program that a process runs, if it would take the adoption for a deletion. */
static const struct program *find_endangered(const struct dirlist *processes, int dir, ino_t inode)
{
	auto_fd process = openat(processes->fd, processes->name, O_PATH | O_CLOEXEC);
	const struct program *program = identify(process);

	if (!program)
		return NULL;
	if (program->marker && faccessat(dir, program->marker, F_OK, 0) == 0)
		return NULL;
	auto_dirlist descriptors = dirlist_open(process, "fdinfo");

	while (dirlist_next(&descriptors))
		if (lists_watch(processes->name, descriptors.name, inode))
			return program;
	return NULL;
}

enum exits adopt_watcher_check(const char *dir)
{
	auto_fd root = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	auto_dirlist processes = dirlist_open(AT_FDCWD, "/proc");
	struct stat st;

	if (fstat(root, &st) < 0) /* The adoption reports that. */
		return EXIT_DONE;
	while (dirlist_next(&processes)) {
		const struct program *program = find_endangered(&processes, root, st.st_ino);

		if (program)
			return client_fail(
				EXIT_FAILED,
				"cannot adopt %s: %s (process %s) is syncing it, and would "
				"delete its own copies. Quit %s, or remove the directory "
				"from it. Then run the command again.",
				dir, program->name, processes.name, program->name);
	}
	return EXIT_DONE;
}
