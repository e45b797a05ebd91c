// SPDX-License-Identifier: MIT
/*
 * bare.c - protect the bare directory under a mount
 *
 * A backup would take an empty mount point for an empty folder.  So the directory has mode 0, also
 * while the mount covers it, because a crash leaves no chance to change it.  Its earlier mode is in
 * an extended attribute.
 *
 * Checking that it is empty and mounting on it each need some permissions for a moment.  Neither
 * mode lets a program both list and enter it, and both count as protected after an interruption.
 */
#include "mount/bare.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include "os/mountinfo.h"
#include "os/paths.h"
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#define MODE_XATTR "user.peerfs.mode" /* in octal */
#define MODE_CLOSED 0
#define MODE_LISTING 0400
#define MODE_MOUNTING 0311 /* on NFS, fusermount3 enters it as nobody */

struct bare {
	char link[32]; /* in /proc; it names the directory even after something is mounted on it */
	mode_t mode;
};

struct search {
	const char *dir;
	bool is_exempt;
};

static void visit(void *arg, const struct mountinfo *mount)
{
	struct search *s = arg;

	s->is_exempt |=
		mount->ours ? paths_is_within(s->dir, mount->on) : strcmp(s->dir, mount->on) == 0;
}

bool bare_is_exempt(const char *dir)
{
	struct search s = {.dir = dir};

	mountinfo_each(visit, &s);
	return s.is_exempt;
}

/* Return the descriptor that keeps ret->link valid, or -1 if dir is missing or exempt. */
static int hold(const char *dir, struct bare *ret)
{
	const int fd =
		bare_is_exempt(dir) ? -1 : open(dir, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	char real[PATHS_MAX] = "";
	struct stat st;

	if (fd < 0)
		return -1;
	(void)snprintf(ret->link, sizeof(ret->link), "/proc/self/fd/%d", fd);
	/* The path may contain a symbolic link, or another command may just have mounted on it. */
	if (readlink(ret->link, real, sizeof(real) - 1) < 0 || bare_is_exempt(real) ||
	    fstat(fd, &st) < 0) {
		(void)close(fd);
		return -1;
	}
	ret->mode = st.st_mode & ALLPERMS;
	return fd;
}

static bool is_protected(mode_t mode)
{
	mode &= ACCESSPERMS;
	return mode == MODE_CLOSED || mode == MODE_LISTING || mode == MODE_MOUNTING;
}

/* Open dir for reading, or return -1 if it is not protected. */
static int open_protected(const char *dir)
{
	struct bare b;
	auto_fd held = hold(dir, &b);

	if (held < 0 || !is_protected(b.mode) || chmod(b.link, MODE_LISTING) < 0)
		return -1;
	const int fd = open(b.link, O_RDONLY | O_CLOEXEC);

	(void)chmod(b.link, b.mode);
	return fd;
}

int bare_open(const char *dir)
{
	int fd = open(dir, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

	if (fd >= 0 || errno != EACCES)
		return fd;
	fd = open_protected(dir);
	errno = EACCES;
	return fd;
}

bool bare_protect(const char *dir)
{
	struct bare b;
	auto_fd held = hold(dir, &b);
	struct stat st;
	char text[16];

	if (held < 0 || is_protected(b.mode))
		return false;
	auto_dirlist list = dirlist_open(held, ".");

	if (dirlist_next(&list) || list.error)
		return false;
	(void)snprintf(text, sizeof(text), "%o", (unsigned)b.mode);
	(void)fsetxattr(list.fd, MODE_XATTR, text, strlen(text), 0);
	/* A file system without Unix permissions may report success, and apply only some bits. */
	if (fchmod(list.fd, MODE_CLOSED) < 0 || fstat(list.fd, &st) < 0 ||
	    !is_protected(st.st_mode)) {
		(void)fchmod(list.fd, b.mode);
		return false;
	}
	(void)fsync(list.fd);
	return true;
}

int bare_begin_mount(const char *dir)
{
	const int fd = open_protected(dir);

	if (fd >= 0)
		(void)fchmod(fd, MODE_MOUNTING);
	return fd;
}

void bare_end_mount(int fd)
{
	if (fd < 0)
		return;
	(void)fchmod(fd, MODE_CLOSED);
	(void)close(fd);
}

void bare_release(const char *dir)
{
	auto_fd fd = open_protected(dir);
	char text[16] = "";

	/* Without the attribute, the directory stays private. */
	if (fd < 0 || fchmod(fd, S_IRWXU) < 0 ||
	    fgetxattr(fd, MODE_XATTR, text, sizeof(text) - 1) <= 0)
		return;
	(void)fremovexattr(fd, MODE_XATTR);
	(void)fchmod(fd, (mode_t)strtoul(text, NULL, 8));
}
