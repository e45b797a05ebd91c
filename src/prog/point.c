// SPDX-License-Identifier: MIT
/*
 * point.c - see point.h
 *
 * The command mounts, and hands the /dev/fuse descriptor to the daemon, which needs no right to.
 */
#include "prog/point.h"
#include "front/mount.h"
#include "sys/conf.h"
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

void point_unmake(const char *dir, bool made)
{
	if (made)
		(void)rmdir(dir);
}

/* An empty directory to mount on, made if it is not there; one with a dead mount on it will do. */
static enum exits mount_point(const char *dir, bool *made)
{
	struct dirent *e;
	bool empty = true;

	if (mount_is_dead(dir))
		return EXIT_DONE;
	*made = mkdir(dir, 0755) == 0;
	if (!*made && errno != EEXIST)
		return client_fail(EXIT_FAILED, "cannot make %s: %s", dir, strerror(errno));
	DIR *d = opendir(dir);

	if (!d)
		return client_fail(EXIT_FAILED, "cannot mount on %s: %s", dir, strerror(errno));
	while ((e = readdir(d)))
		if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
			empty = false;
	(void)closedir(d);
	if (!empty)
		return client_fail(
			EXIT_FAILED,
			"%s is not empty: choose an empty or a new directory, and copy "
			"files into the folder once it is mounted; peerfs join --adopt does both",
			dir);
	return EXIT_DONE;
}

enum exits point_prepare(const char *arg, char dir[PATHS_MAX], bool *made)
{
	const struct mount_options o = {.allow_other = false};
	char text[512];
	enum exits x = client_absolute(arg, dir);

	*made = false;
	if (!x && !client_is_utf8(dir))
		x = client_fail(EXIT_USAGE, "%s is not UTF-8: choose another directory", dir);
	if (!x && mount_check_system(&o, text, sizeof(text)))
		x = client_fail(EXIT_FAILED, "%s", text);
	if (!x)
		x = mount_point(dir, made);
	if (!x && !mount_is_dead(dir) && mount_check_dir(dir, text, sizeof(text))) {
		x = client_fail(EXIT_FAILED, "%s", text);
		point_unmake(dir, *made);
	}
	return x;
}

/* Whether a folder's key has that value; a folder without a section has the default. */
static bool is_set(const struct paths *p, const char *name, const char *key, const char *want)
{
	char whole[CONF_TEXT], value[CONF_TEXT], why[CONF_WHY];

	(void)snprintf(whole, sizeof(whole), "folder.%s.%s", name, key);
	return !conf_get(p->config, whole, value, sizeof(value), why, sizeof(why)) &&
	       strcmp(value, want) == 0;
}

/* Not the daemon's work: it may not write what says where it may write. */
static void remember(const struct paths *p, const char *name, const char *dir)
{
	char key[CONF_TEXT], why[CONF_WHY];

	(void)snprintf(key, sizeof(key), "folder.%s.mount", name);
	if (conf_set(p->config, key, dir, why, sizeof(why)))
		(void)client_fail(EXIT_DONE, "the mount point of %s is not remembered: %s", name,
				  why);
}

enum exits point_attach(struct ctl *c, const struct paths *p, const char *name, const char *dir)
{
	const struct mount_options o = {.uid = geteuid(),
					.gid = getegid(),
					.privileged = geteuid() == 0,
					.preserve_owner = is_set(p, name, "owner", "preserve"),
					.as_sshfs = is_set(p, name, "desktop_remote", "yes"),
					.allow_other = is_set(p, name, "others", "yes")};
	char text[512];
	int fd = -1;

	enum err e = mount_attach(dir, name, &o, &fd, text, sizeof(text));

	if (e)
		return client_fail(exits_of(e) == EXIT_USAGE ? EXIT_FAILED : exits_of(e), "%s",
				   text);
	json_t *what = json_pack("{s:s, s:s, s:i}", "name", name, "dir", dir, "connection",
				 (int)mount_connection(dir));
	enum exits x = client_ask(c, "mount", what, fd, NULL);

	(void)close(fd);
	if (!x)
		remember(p, name, dir);
	if (!x && !is_set(p, name, "inotify", "no"))
		client_poke(name, dir);
	if (x && mount_detach(dir, true, text, sizeof(text)))
		(void)client_fail(x, "%s", text);
	return x;
}

enum exits point_tell(enum exits x, const char *did, const char *name, const char *dir)
{
	if (!x) {
		(void)printf("%s \"%s\" and mounted it on %s\n", did, name, dir);
		return EXIT_DONE;
	}
	return client_fail(EXIT_PARTLY, "%s \"%s\", but it is not mounted: peerfs mount %s %s", did,
			   name, name, dir);
}
