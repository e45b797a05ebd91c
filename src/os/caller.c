// SPDX-License-Identifier: MIT
/*
 * caller.c - see caller.h
 *
 * The process has only the user's ids, because FUSE refuses any other process.  Root's capabilities
 * stay in its permitted set, where they have no effect.  The kernel clears that set at exec, and
 * does not let the user trace the process or read its memory.
 *
 * I1  Root's rights are used only on a path that the user cannot redirect.
 * I2  Root's variables are not in the environment, so programs that run as the user lack them.
 */
#include "os/caller.h"
#include "base/bytes.h"
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <linux/capability.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define LINKS_MAX 40 /* as in the kernel */

static struct {
	char **variables; /* NULL unless the process has become another user */
	gid_t gid, *groups;
	int group_count;
	bool has_rights;
} caller;

static char **copy_variables(void)
{
	size_t count = 0;

	while (environ && environ[count])
		count++;
	char **copy = calloc(count + 1, sizeof(*copy));

	/* The C library never frees or changes the strings themselves. */
	for (size_t i = 0; copy && i < count; i++)
		copy[i] = environ[i];
	return copy;
}

bool caller_remember(bool keeps_rights)
{
	const int count = getgroups(0, NULL);

	assert(geteuid() == 0 && !caller.variables);
	caller.gid = getegid();
	caller.groups = calloc((size_t)count + 1, sizeof(gid_t));
	caller.variables = copy_variables();
	if (!caller.groups || !caller.variables)
		return false;
	caller.group_count = getgroups(count, caller.groups);
	caller.has_rights = keeps_rights;
	return !keeps_rights || prctl(PR_SET_KEEPCAPS, 1) == 0;
}

bool caller_is_other(void)
{
	return caller.variables;
}

const char *caller_getenv(const char *name)
{
	const size_t len = strlen(name);

	if (!caller.variables)
		return getenv(name);
	for (char **variable = caller.variables; *variable; variable++)
		if (strncmp(*variable, name, len) == 0 && (*variable)[len] == '=')
			return *variable + len + 1;
	return NULL;
}

/* ---- rights ---- */

enum capabilities { CAPABILITIES_NONE, CAPABILITIES_DORMANT, CAPABILITIES_EFFECTIVE };

/* A process that is unsure of its rights must not continue. */
static void set_capabilities(enum capabilities state)
{
	struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {0};

	if (state != CAPABILITIES_NONE && syscall(SYS_capget, &header, sets) < 0)
		abort();
	for (size_t i = 0; i < ARRAY_LEN(sets); i++)
		sets[i].effective = state == CAPABILITIES_EFFECTIVE ? sets[i].permitted : 0;
	if (syscall(SYS_capset, &header, sets) < 0)
		abort();
}

void caller_use_rights(bool as_root)
{
	const int error = errno;

	assert(caller.has_rights || !as_root);
	if (!caller.has_rights)
		return;
	set_capabilities(as_root ? CAPABILITIES_EFFECTIVE : CAPABILITIES_DORMANT);
	(void)setfsuid(as_root ? 0 : geteuid());
	(void)setfsgid(as_root ? caller.gid : getegid());
	errno = error;
}

void caller_give_up_rights(void)
{
	if (!caller.has_rights)
		return;
	caller_use_rights(false);
	set_capabilities(CAPABILITIES_NONE);
	caller.has_rights = false;
}

void caller_restore(void)
{
	if (!caller.variables)
		return;
	assert(caller.has_rights);
	set_capabilities(CAPABILITIES_EFFECTIVE);
	if (setgroups((size_t)caller.group_count, caller.groups) < 0 ||
	    setresgid(caller.gid, caller.gid, caller.gid) < 0 || setresuid(0, 0, 0) < 0)
		abort();
	environ = caller.variables;
}

/* ---- paths ---- */

/* access() asks for the real user, whatever rights are in use. */
static bool user_can_write(const char *path)
{
	return access(path, W_OK) == 0;
}

enum step { STEP_ROOTS, STEP_USERS, STEP_LINK, STEP_MISSING };

/* Judge one entry of a directory that the user does not own. */
static enum step judge_entry(const char *dir, const char *entry)
{
	struct stat parent, st;

	if (stat(dir, &parent) < 0)
		return STEP_USERS;
	const bool is_shared = user_can_write(dir);

	if (is_shared && !(parent.st_mode & S_ISVTX)) /* The user can replace the entry. */
		return STEP_USERS;
	if (lstat(entry, &st) < 0) /* In /tmp, the user can create it at any moment. */
		return is_shared ? STEP_USERS : STEP_MISSING;
	if (st.st_uid == getuid())
		return STEP_USERS;
	return S_ISLNK(st.st_mode) ? STEP_LINK : STEP_ROOTS;
}

struct walk {
	char path[PATH_MAX], dir[PATH_MAX], entry[PATH_MAX], target[PATH_MAX];
};

/* Replace the link in w->entry by its target.  Returns false on failure. */
static bool expand_link(struct walk *w)
{
	const ssize_t size = readlink(w->entry, w->target, sizeof(w->target) - 1);

	if (size <= 0)
		return false;
	w->target[size] = 0;
	const char *dir = w->target[0] == '/' ? "" : w->dir, *rest = w->path + strlen(w->entry);

	if (snprintf(w->entry, sizeof(w->entry), "%s/%s%s", dir, w->target, rest) >= PATH_MAX)
		return false;
	memcpy(w->path, w->entry, sizeof(w->path));
	return true;
}

/* Return true if the user can change no part of the absolute path in w->path (I1). */
static bool is_roots(struct walk *w)
{
	unsigned links = 0;

	for (size_t len = 0; w->path[len + strspn(w->path + len, "/")];) {
		(void)snprintf(w->dir, sizeof(w->dir), "%.*s", (int)len + 1, w->path);
		len += strspn(w->path + len, "/");
		len += strcspn(w->path + len, "/");
		(void)snprintf(w->entry, sizeof(w->entry), "%.*s", (int)len, w->path);
		const enum step step = judge_entry(w->dir, w->entry);

		if (step == STEP_USERS || step == STEP_MISSING)
			return step == STEP_MISSING;
		if (step == STEP_ROOTS)
			continue;
		if (++links > LINKS_MAX || !expand_link(w))
			return false;
		len = 0;
	}
	return !user_can_write(w->path); /* The user could replace what root creates in it. */
}

bool caller_owns(const char *path)
{
	struct walk *w = caller.has_rights ? calloc(1, sizeof(*w)) : NULL;
	bool owns = false;

	if (!w)
		return false;
	caller_use_rights(true);
	if (path[0] == '/' || getcwd(w->dir, sizeof(w->dir)))
		owns = snprintf(w->path, sizeof(w->path), "%s/%s", w->dir, path) < PATH_MAX &&
		       is_roots(w);
	caller_use_rights(false);
	free(w);
	return owns;
}

int caller_open(const char *path, int flags, mode_t mode)
{
	caller_use_rights(caller_owns(path));
	const int fd = open(path, flags, mode);

	caller_use_rights(false);
	return fd;
}
