// SPDX-License-Identifier: MIT
/*
 * adopt.c - see adopt.h
 *
 * I1  the folder is other members' work: no symlink in it is followed, and nothing is replaced
 * I2  a file gets its name when it is whole
 */
#include "prog/adopt.h"
#include "base/ids.h"
#include "front/rules.h"
#include "prog/client.h"
#include "prog/device.h"
#include "prog/point.h"
#include "sys/fdio.h"
#include <fcntl.h>
#include <fts.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#define BLOCK (1u << 20)
#define TRIES 100 /* names for one entry */
#define ENDING_MAX 16 /* bytes of ".txt" that stay at the end of a name */

/* Or will be, when it is made. */
static bool is_below(const char *path, const char *top)
{
	char there[PATHS_MAX];

	paths_nearest(path, there);
	char *real = realpath(there, NULL);
	const size_t len = strlen(top);
	const bool is = real && strncmp(real, top, len) == 0 && (!real[len] || real[len] == '/');

	free(real);
	return is;
}

struct sought {
	const char *top;
	bool found;
};

static void look_at(void *arg, const char *place)
{
	struct sought *s = arg;

	s->found |= is_below(place, s->top);
}

/* Moved away, the device would be another; copied, all members would have its key. */
static enum exits check_not_ours(const char *dir)
{
	static char top[PATH_MAX];
	char why[CONF_WHY];
	struct conf conf;
	struct paths p;
	enum exits x = client_paths(&p);

	if (x)
		return x;
	if (!realpath(dir, top))
		return client_fail(EXIT_FAILED, "%s: %s", dir, strerror(errno));
	if (conf_load(p.config, &conf, why, sizeof(why)))
		return client_fail(EXIT_USAGE, "%s", why);
	struct sought s = {top, is_below(p.config, top) || is_below(p.key, top)};

	device_places(&p, &conf, look_at, &s);
	conf_free(&conf);
	return s.found ? client_fail(EXIT_USAGE,
				     "%s has files of peerfs itself in it: adopt a directory "
				     "beside them",
				     dir)
		       : EXIT_DONE;
}

enum exits adopt_begin(const char *arg, struct adopt *ret)
{
	enum exits x = client_absolute(arg, ret->dir);
	struct stat st;

	ret->aside[0] = 0;
	if (x || lstat(ret->dir, &st) < 0 || !S_ISDIR(st.st_mode) || paths_is_vacant(ret->dir))
		return x; /* what else is wrong with it is said when it is to be mounted on */
	(void)snprintf(ret->aside, sizeof(ret->aside), "%s.before-peerfs", ret->dir);
	x = check_not_ours(ret->dir);
	if (!x) /* on trial, before an invitation is spent */
		x = adopt_move(ret);
	if (x)
		return x;
	char dir[PATHS_MAX];
	bool made;

	x = point_prepare(ret->dir, dir, &made);
	point_unmake(dir, made && !x);
	adopt_undo(ret);
	return x;
}

enum exits adopt_move(const struct adopt *a)
{
	if (renameat2(AT_FDCWD, a->dir, AT_FDCWD, a->aside, RENAME_NOREPLACE) == 0)
		return EXIT_DONE;
	return client_fail(EXIT_FAILED, "cannot move %s to %s: %s", a->dir, a->aside,
			   strerror(errno));
}

void adopt_undo(const struct adopt *a)
{
	if (a->aside[0] && rename(a->aside, a->dir) < 0)
		(void)client_fail(EXIT_FAILED, "your files are in %s, and cannot be moved back: %s",
				  a->aside, strerror(errno));
}

struct copying {
	bool other_rules; /* those that are brought along could not get their name */
	const char *device;
	uint64_t copied, equal, beside, failed;
	uint8_t ours[BLOCK], theirs[BLOCK];
};

/* The k-th name to try: "a.txt", "a (from laptop).txt", "a (from laptop 2).txt" */
static void name_for(const struct copying *c, const char *name, unsigned k,
		     char ret[NAME_BYTES_MAX + 1])
{
	const char *dot = strrchr(name, '.');
	const char *ending = dot && dot != name && strlen(dot) <= ENDING_MAX ? dot : "";
	char mark[128] = "";

	if (k)
		(void)snprintf(mark, sizeof(mark), k > 1 ? " (from %.64s %u)" : " (from %.64s)",
			       c->device, k);
	const size_t stem = MIN(strlen(name), NAME_BYTES_MAX - strlen(mark)) - strlen(ending);

	(void)!snprintf(ret, NAME_BYTES_MAX + 1, "%.*s%s%s", (int)stem, name, mark, ending);
}

/* What cannot be fetched now is not known to be. */
static bool is_equal_file(struct copying *c, const FTSENT *e, int dir, const char *name)
{
	auto_fd ours = open(e->fts_accpath, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	auto_fd theirs = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	size_t got = 1, also;

	for (uint64_t at = 0; got; at += got)
		if (fdio_read_some(ours, c->ours, BLOCK, at, &got) ||
		    fdio_read_some(theirs, c->theirs, BLOCK, at, &also) || got != also ||
		    memcmp(c->ours, c->theirs, got) != 0)
			return false;
	return true;
}

static bool is_equal(struct copying *c, const FTSENT *e, int dir, const char *name,
		     const struct stat *is)
{
	const mode_t type = e->fts_statp->st_mode & S_IFMT;

	if (type != (is->st_mode & S_IFMT))
		return false;
	if (type == S_IFREG)
		return is->st_size == e->fts_statp->st_size && is_equal_file(c, e, dir, name);
	if (type != S_IFLNK)
		return true;
	const ssize_t len = readlink(e->fts_accpath, (char *)c->ours, BLOCK);

	return len > 0 && readlinkat(dir, name, (char *)c->theirs, BLOCK) == len &&
	       memcmp(c->ours, c->theirs, (size_t)len) == 0;
}

/* Like the next two: 0, or -1 and errno. */
static int copy_attrs(struct copying *c, const FTSENT *e, int to)
{
	const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, e->fts_statp->st_mtim};
	char *keys = (char *)c->theirs;
	const ssize_t len = llistxattr(e->fts_accpath, keys, XATTR_LIST_MAX);

	for (const char *key = keys; key < keys + MAX(len, 0); key += strlen(key) + 1) {
		if (strncmp(key, "user.", strlen("user.")) != 0)
			continue;
		const ssize_t n = lgetxattr(e->fts_accpath, key, c->ours, XATTR_SIZE_MAX);
		if (n < 0 || fsetxattr(to, key, c->ours, (size_t)n, 0) < 0)
			return -1;
	}
	return fchmod(to, e->fts_statp->st_mode & 07777) < 0 ? -1 : futimens(to, times);
}

static int copy_file(struct copying *c, const FTSENT *e, int dir, const char *name)
{
	auto_fd from = open(e->fts_accpath, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	auto_fd to =
		from < 0 ? -1 : openat(dir, ".", O_WRONLY | O_TMPFILE | O_CLOEXEC, 0600); /* I2 */
	char path[32];

	if (to < 0)
		return -1;
	for (uint64_t at = 0;;) {
		const ssize_t got = read(from, c->ours, BLOCK);
		if (got == 0)
			break;
		if (got < 0 || fdio_write(to, &(struct iovec){c->ours, (size_t)got}, 1, at))
			return -1;
		at += (size_t)got;
	}
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", to);
	return copy_attrs(c, e, to) < 0 ? -1 : linkat(AT_FDCWD, path, dir, name, AT_SYMLINK_FOLLOW);
}

static int make(struct copying *c, const FTSENT *e, int dir, const char *name)
{
	const mode_t mode = e->fts_statp->st_mode;

	if (S_ISREG(mode))
		return copy_file(c, e, dir, name);
	if (S_ISDIR(mode))
		return mkdirat(dir, name, 0700);
	if (!S_ISLNK(mode))
		return mknodat(dir, name, mode, e->fts_statp->st_rdev);
	const ssize_t len = readlink(e->fts_accpath, (char *)c->ours, BLOCK - 1);

	if (len < 0)
		return -1;
	c->ours[len] = 0;
	return symlinkat((const char *)c->ours, dir, name);
}

static bool is_rules(const FTSENT *e)
{
	return e->fts_level == FTS_ROOTLEVEL + 1 &&
	       (strcmp(e->fts_name, RULES_SHARED) == 0 || strcmp(e->fts_name, RULES_LOCAL) == 0);
}

/* Or what they match would be shared by then. */
static int rules_first(const FTSENT **a, const FTSENT **b)
{
	return is_rules(*b) - is_rules(*a);
}

/* A directory gets a descriptor of its like in fts_number; in fts_pointer, whether it was made. */
static bool place(struct copying *c, FTSENT *e)
{
	const int dir = (int)e->fts_parent->fts_number;
	char name[NAME_BYTES_MAX + 1];
	struct stat is;

	for (unsigned k = 0; k < TRIES; k++) {
		name_for(c, e->fts_name, k, name);
		const bool there = fstatat(dir, name, &is, AT_SYMLINK_NOFOLLOW) == 0;
		if (there && !is_equal(c, e, dir, name, &is))
			continue;
		if (!there && make(c, e, dir, name) < 0) {
			if (errno == EEXIST) /* it has come meanwhile */
				continue;
			return false;
		}
		c->beside += k && !there;
		c->other_rules |= k && is_rules(e);
		if (e->fts_info != FTS_D) {
			++*(there ? &c->equal : &c->copied);
			return true;
		}
		e->fts_pointer = there ? NULL : e;
		e->fts_number = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
		return e->fts_number >= 0;
	}
	errno = EEXIST;
	return false;
}

/* False: errno says why not. */
static bool visit(struct copying *c, FTS *walk, FTSENT *e, int root)
{
	const bool failed = e->fts_info == FTS_DNR || e->fts_info == FTS_ERR ||
			    e->fts_info == FTS_NS || e->fts_info == FTS_DC;

	if (e->fts_level == FTS_ROOTLEVEL) {
		e->fts_number = root;
	} else if (e->fts_info == FTS_DP || e->fts_info == FTS_DNR) {
		auto_fd done = (int)e->fts_number;
		if (done >= 0 && e->fts_pointer && copy_attrs(c, e, done) < 0)
			return false;
	} else if (!failed && !place(c, e)) {
		const int why = errno;

		e->fts_number = -1;
		(void)fts_set(walk, e, FTS_SKIP);
		errno = why;
		return false;
	}
	errno = e->fts_info == FTS_DC ? ELOOP : e->fts_errno;
	return !failed;
}

enum exits adopt_copy(const struct adopt *a, const char *device)
{
	char *top[] = {(char *)(uintptr_t)a->aside, NULL};

	if (!a->aside[0])
		return EXIT_DONE;
	auto_fd root = open(a->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct copying *c = root < 0 ? NULL : calloc(1, sizeof(*c));
	FTS *walk = c ? fts_open(top, FTS_PHYSICAL | FTS_NOCHDIR, rules_first) : NULL;

	if (!walk) {
		free(c);
		return client_fail(EXIT_PARTLY, "cannot copy %s into the folder: %s", a->aside,
				   strerror(errno));
	}
	c->device = device;
	for (FTSENT *e; !c->other_rules && (e = fts_read(walk));)
		if (!visit(c, walk, e, root))
			c->failed += client_fail(EXIT_PARTLY, "%s is left out: %s", e->fts_path,
						 strerror(errno)) != EXIT_DONE;
	if (c->other_rules)
		c->failed +=
			client_fail(EXIT_PARTLY,
				    "the folder has other ignore rules than %s, so nothing else is "
				    "copied: "
				    "put yours into " RULES_LOCAL " there, then copy with cp -an",
				    a->aside) != EXIT_DONE;
	else if (errno || fsync(root) < 0)
		c->failed += client_fail(EXIT_PARTLY, "%s is not copied to its end: %s", a->aside,
					 strerror(errno)) != EXIT_DONE;
	(void)fts_close(walk);
	(void)printf("adopted %" PRIu64 " files; %" PRIu64 " were in the folder already\n",
		     c->copied, c->equal);
	if (c->beside)
		(void)printf("%" PRIu64 " differ from what has their name there, and stand beside "
			     "it, with \"(from %s)\" in theirs\n",
			     c->beside, device);
	(void)printf("what was here is untouched in %s: %s\n", a->aside,
		     c->failed ? "keep it, not all was copied" : "remove it when you are content");
	const enum exits x = c->failed ? EXIT_PARTLY : EXIT_DONE;

	free(c);
	return x;
}
