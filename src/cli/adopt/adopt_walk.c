// SPDX-License-Identifier: MIT
/* adopt_walk.c - visit a directory tree by descriptors, without crossing mount points */
#include "cli/adopt/adopt_walk.h"
#include "base/hash.h"
#include "base/map.h"
#include "fuse/ignore/rules.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include "os/mountinfo.h"
#include "replica/special/builddir.h"
#include <fcntl.h>
#include <limits.h>

#define DEPTH_MAX 1100 /* more than a folder allows; it bounds the recursion */

struct walk {
	const char *root;
	const struct adopt_visitor *visitor;
	struct map *mount_points; /* the keys are relative paths */
	bool out_of_memory;
};

bool adopt_walk_is_rules(const char *path)
{
	const char *slash = strrchr(path, '/');

	return strcmp(slash ? slash + 1 : path, RULES_SHARED) == 0 ||
	       strcmp(path, RULES_LOCAL) == 0;
}

char *adopt_walk_join(const char *dir, const char *name)
{
	char *path;

	return asprintf(&path, "%s%s%s", dir, dir[0] ? "/" : "", name) < 0 ? NULL : path;
}

int adopt_walk_open(int dir, const char *name, int flags)
{
	flags |= O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY;
	const int fd = openat(dir, name, flags | O_NOATIME | O_CLOEXEC);

	return fd >= 0 || errno != EPERM ? fd : openat(dir, name, flags | O_CLOEXEC);
}

/* st_dev cannot find mount points: a bind mount keeps it, and a btrfs subvolume changes it. */
static void note_mount_point(void *arg, const struct mountinfo *mount)
{
	struct walk *w = arg;
	const size_t len = strlen(w->root);

	if (strncmp(mount->on, w->root, len) == 0 && mount->on[len] == '/' &&
	    map_put(w->mount_points, bytes_text(mount->on + len + 1), (struct bytes){0}))
		w->out_of_memory = true;
}

/* Find a mount that was made after the walk began.  It needs Linux 5.8. */
static bool is_mount_root(int fd)
{
	struct statx st;

	return statx(fd, "", AT_EMPTY_PATH, STATX_TYPE, &st) == 0 &&
	       (st.stx_attributes & STATX_ATTR_MOUNT_ROOT);
}

/* Return a byte that sorts a name before or after its siblings. */
static char rank_of(const char *name, bool is_root)
{
	if (is_root ? adopt_walk_is_rules(name) : strcmp(name, RULES_SHARED) == 0)
		return '0';
	if (strcmp(name, ADOPT_SYNCTHING_MARKER) == 0)
		return '3';
	return builddir_name_of(bytes_text(name)) == BUILDDIR_NAME_NONE ? '1' : '2';
}

/* Read the names in a directory into the keys of a map.  Each key has a byte for its rank, the name
 * and a NUL.  Returns 0 or an errno value. */
static int list_names(int dir, bool is_root, struct map *names)
{
	auto_dirlist list = dirlist_take(fcntl(dir, F_DUPFD_CLOEXEC, 0));

	while (dirlist_next(&list)) {
		char key[NAME_MAX + 2];

		if (strcmp(list.name, ADOPT_HOLDING_DIR) == 0)
			continue;
		const char rank = rank_of(list.name, is_root);

		if (snprintf(key, sizeof(key), "%c%s", rank, list.name) >= (int)sizeof(key))
			return ENAMETOOLONG;
		if (map_put(names, (struct bytes){(uint8_t *)key, strlen(key) + 1},
			    (struct bytes){0}))
			return ENOMEM;
	}
	return list.error;
}

static void skip(const struct walk *w, const char *path, int error)
{
	if (w->visitor->skipped)
		w->visitor->skipped(w->visitor->arg, path, error);
}

static int visit_dir(const struct walk *w, struct adopt_entry *dir, unsigned depth);

static int visit_entry(const struct walk *w, const struct adopt_entry *parent,
		       struct adopt_entry *e, unsigned depth)
{
	struct bytes unused;

	if (map_get(w->mount_points, bytes_text(e->path), &unused))
		return EXDEV;
	if (fstatat(e->dir, e->name, &e->st, AT_SYMLINK_NOFOLLOW) < 0)
		return errno == ENOENT ? 0 : errno;
	if (!S_ISDIR(e->st.st_mode)) {
		w->visitor->file(w->visitor->arg, e);
		return 0;
	}
	if (e->st.st_dev != parent->st.st_dev)
		e->volume = hash_xxh(bytes_text(e->path), 0);
	return depth < DEPTH_MAX ? visit_dir(w, e, depth + 1) : ENAMETOOLONG;
}

static void visit_name(const struct walk *w, const struct adopt_entry *dir, const char *name,
		       unsigned depth)
{
	char *path = adopt_walk_join(dir->path, name);
	struct adopt_entry e = {
		.dir = dir->fd, .name = name, .path = path, .volume = dir->volume, .fd = -1};
	const int error = path ? visit_entry(w, dir, &e, depth) : ENOMEM;

	if (error)
		skip(w, path ? path : dir->path, error);
	free(path);
}

static int visit_dir(const struct walk *w, struct adopt_entry *dir, unsigned depth)
{
	const struct adopt_visitor *v = w->visitor;
	struct bytes key = {0}, unused;
	auto_fd fd = adopt_walk_open(dir->dir, dir->name, O_DIRECTORY);

	if (fd < 0 || fstat(fd, &dir->st) < 0)
		return errno;
	if (depth && is_mount_root(fd))
		return EXDEV;
	dir->fd = fd;
	if (v->enter && !v->enter(v->arg, dir))
		return 0;
	struct map *names = map_new();
	const int error = names ? list_names(fd, depth == 0, names) : ENOMEM;

	if (error)
		skip(w, dir->path, error);
	while (!error && map_next(names, key, true, &key, &unused) &&
	       !(v->should_stop && v->should_stop(v->arg)))
		visit_name(w, dir, (const char *)key.at + 1, depth);
	map_free(names);
	if (v->leave)
		v->leave(v->arg, dir);
	return 0;
}

void adopt_walk(const char *root, const struct adopt_visitor *visitor)
{
	struct walk w = {.root = root, .visitor = visitor, .mount_points = map_new()};
	struct adopt_entry top = {.dir = AT_FDCWD, .name = root, .path = ""};

	if (w.mount_points)
		mountinfo_each(note_mount_point, &w);
	const int error = !w.mount_points || w.out_of_memory ? ENOMEM : visit_dir(&w, &top, 0);

	if (error)
		skip(&w, "", error);
	map_free(w.mount_points);
}
