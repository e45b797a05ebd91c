// SPDX-License-Identifier: MIT
/*
 * adopt_watcher.c - find a sync program that is running on a directory
 *
 * An adoption replaces the directory by an empty mount, and then fills that.  A sync program would
 * delete its own copies meanwhile.  Such programs have an inotify watch on each directory that they
 * sync, which /proc/PID/fdinfo lists (proc(5)).  Unlike their marker files, a watch also shows on a
 * subdirectory, and ends when the program stops syncing it.
 *
 * A process has several names.  That of an AppImage is "AppRun", a link to the real program, and
 * that of a script or module may be its interpreter's.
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

/* The prefixes of programs that run the program in their first operand.  Some AppImages start
 * theirs through their own dynamic linker. */
static const char *const interpreters[] = {"python", "pypy", "node", "perl", "ruby", "ld-"};
static const char *const options_with_value[] = {"-X", "-W", "--library-path", "--argv0"};

/* Read the start of a file of a process, and end it with a null byte.  Returns its length. */
static size_t read_start(int process, const char *file, char *ret, size_t size)
{
	auto_fd fd = openat(process, file, O_RDONLY | O_CLOEXEC);
	const ssize_t got = fd < 0 ? 0 : read(fd, ret, size - 1);
	const size_t len = (size_t)MAX(got, 0);

	ret[len] = 0;
	return len;
}

static bool starts_with(const char *text, const char *prefix)
{
	return bytes_prefix(bytes_text(text), bytes_text(prefix));
}

static const char *file_name(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash ? slash + 1 : path;
}

/* Return the sync program that the first word of a text names, or NULL.  This accepts
 * "maestral.daemon", and "nextcloud (deleted)" after an upgrade. */
static const struct program *find_named(const char *text)
{
	const size_t len = strcspn(text, ".; \n");

	for (size_t i = 0; i < ARRAY_LEN(programs); i++)
		if (strlen(programs[i].process) == len && starts_with(text, programs[i].process))
			return &programs[i];
	return nullptr;
}

static bool is_interpreter(const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(interpreters); i++)
		if (starts_with(name, interpreters[i]))
			return true;
	return false;
}

static bool has_value(const char *option)
{
	for (size_t i = 0; i < ARRAY_LEN(options_with_value); i++)
		if (strcmp(option, options_with_value[i]) == 0)
			return true;
	return false;
}

/* Return the sync program that an interpreter runs, or NULL.  Its first operand is a script, a
 * module, or code that begins by importing one, as in Maestral's daemon. */
static const struct program *identify_script(int process)
{
	char words[2048]; /* Only the start of the command line matters. */
	const char *end = words + read_start(process, "cmdline", words, sizeof(words));

	for (const char *last = words; last + strlen(last) + 1 < end;) {
		const char *word = last + strlen(last) + 1;
		const bool is_operand = word[0] != '-' && !has_value(last);

		if (is_operand && starts_with(word, "import "))
			return find_named(word + strlen("import "));
		if (is_operand)
			return find_named(file_name(word));
		last = word;
	}
	return nullptr;
}

/* Return the sync program that a directory in /proc belongs to, or NULL. */
static const struct program *identify(int process)
{
	char name[32], path[PATH_MAX] = "";

	(void)read_start(process, "comm", name, sizeof(name));
	const struct program *program = find_named(name);

	if (program)
		return program;
	if (readlinkat(process, "exe", path, sizeof(path) - 1) < 0)
		return nullptr;
	if (is_interpreter(file_name(path)))
		return identify_script(process);
	return find_named(file_name(path));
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
		is_found = starts_with(line, "inotify ") && strstr(line, field);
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
