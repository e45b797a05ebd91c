// SPDX-License-Identifier: MIT
/*
 * owner.c - see owner.h
 *
 * A device belongs to the owner of its data directory, unless it has root's key.  If there is no
 * such directory yet, it belongs to the user in whose directory the data or the configuration would
 * be created.
 *
 * I1  A path through a user's symbolic link is that user's, wherever the link leads.
 */
#include "os/owner.h"
#include "base/bytes.h"
#include "os/dirlist.h"
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define LINKS_MAX 40 /* as in the kernel */

enum ending {
	ENDS_AT_ENTRY,
	ENDS_EARLY, /* the rest of the path does not exist */
	ENDS_AT_LINK, /* of a user other than root */
};

/* Replace the link in the first len bytes of a path by its target.  Returns false on failure. */
static bool expand_link(char path[PATH_MAX], size_t len)
{
	static char link[PATH_MAX], target[PATH_MAX],
		result[PATH_MAX]; /* too large for the stack */

	(void)snprintf(link, sizeof(link), "%.*s", (int)len, path);
	const ssize_t size = readlink(link, target, sizeof(target) - 1);

	if (size <= 0)
		return false;
	target[size] = 0;
	const int dir_len = target[0] == '/' ? 0 : (int)(strrchr(link, '/') - link) + 1;

	if (snprintf(result, sizeof(result), "%.*s%s%s", dir_len, link, target, path + len) >=
	    PATH_MAX)
		return false;
	memcpy(path, result, strlen(result) + 1);
	return true;
}

/* Follow an absolute path, and root's links in it.  *ret is the owner of the last entry reached. */
static enum ending follow(const char *start, struct owner *ret)
{
	static char path[PATH_MAX], head[PATH_MAX]; /* too large for the stack */
	unsigned links = 0;
	struct stat st;

	assert(start[0] == '/');
	(void)snprintf(path, sizeof(path), "%s", start);
	*ret = (struct owner){0};
	for (size_t len = 0; path[len];) {
		len += strspn(path + len, "/");
		len += strcspn(path + len, "/");
		(void)snprintf(head, sizeof(head), "%.*s", (int)len, path);
		if (lstat(head, &st) < 0)
			return ENDS_EARLY;
		if (!S_ISLNK(st.st_mode) || st.st_uid != 0)
			*ret = (struct owner){st.st_uid, st.st_gid};
		if (!S_ISLNK(st.st_mode))
			continue;
		if (st.st_uid != 0) /* I1 */
			return ENDS_AT_LINK;
		if (++links > LINKS_MAX || !expand_link(path, len))
			return ENDS_EARLY;
		len = 0;
	}
	return ENDS_AT_ENTRY;
}

/* Return true if root has made the device in a user's directory, as on a container's volume. */
static bool is_made_by_root(const struct paths *p)
{
	auto_dirlist list = dirlist_open(AT_FDCWD, p->data);
	struct stat st;

	if (lstat(p->key, &st) < 0 || !S_ISREG(st.st_mode) || st.st_uid != 0)
		return false;
	/* The user can rename any file of root's to that of the key, so look for links too (I1). */
	while (dirlist_next(&list))
		if (fstatat(list.fd, list.name, &st, AT_SYMLINK_NOFOLLOW) == 0 && st.st_uid != 0 &&
		    !S_ISREG(st.st_mode))
			return false;
	return !list.error;
}

static struct owner find_owner(const struct paths *p)
{
	struct owner data, config, run;
	const enum ending data_ending = follow(p->data, &data);

	if (data_ending == ENDS_AT_LINK) /* I1 */
		return data;
	if (data.uid != 0 && !is_made_by_root(p))
		return data;
	if (follow(p->config, &config) == ENDS_AT_LINK) /* I1 */
		return config;
	if (follow(p->run, &run) == ENDS_AT_LINK) /* I1 */
		return run;
	return data_ending == ENDS_AT_ENTRY ? (struct owner){0} : config;
}

/* Return false for an owner from outside this user namespace, over whom its root has no power. */
static bool is_mapped(uid_t uid)
{
	FILE *map = fopen("/proc/self/uid_map", "re");
	bool is_listed = !map;

	for (char line[128], *rest; !is_listed && fgets(line, sizeof(line), map);) {
		const unsigned long first = strtoul(line, &rest, 10);

		(void)strtoul(rest, &rest, 10);
		is_listed = uid >= first && uid - first < strtoul(rest, NULL, 10);
	}
	if (map)
		(void)fclose(map);
	return is_listed;
}

bool owner_is_other(const struct paths *p, struct owner *ret)
{
	if (geteuid() != 0)
		return false;
	*ret = find_owner(p);
	return ret->uid != 0 && is_mapped(ret->uid);
}
