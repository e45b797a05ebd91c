// SPDX-License-Identifier: MIT
/*
 * abandon.c - ending the connection of a mount whose daemon was killed
 *
 * A thread of the daemon that makes the kernel forget a name waits for the directory's lock.  A
 * program that holds it waits for the daemon's answer.  Killed at that moment the daemon cannot
 * end, its descriptors stay open, and so the kernel does not end the connection by itself: all
 * three wait for ever.  The way out is the connection's control file (Documentation/filesystems/
 * fuse.rst, "Interrupting filesystem operations"), which has the mount's device number for a name:
 * a path on the mount would only wait, too.  The number is asked for while the daemon lives, for
 * once the mount was taken away (umount -l) nothing tells it any more.
 */
#include "mount/abandon.h"
#include "os/mountinfo.h"
#include "os/program.h"
#include <fcntl.h>
#include <sched.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <unistd.h>

#define CONTROL "/sys/fs/fuse/connections"

static enum err say(char *text, size_t len, enum err e, const char *format, ...)
	__attribute__((format(printf, 4, 5)));
static enum err say(char *text, size_t len, enum err e, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(text, len, format, ap);
	va_end(ap);
	return fail(e);
}

struct search {
	const char *dir;
	unsigned found;
};

static void look_at(void *search, const struct mountinfo *l)
{
	struct search *s = search;

	if (s->dir && l->ours && strcmp(l->on, s->dir) == 0)
		s->found = l->number;
	else if (!s->dir && !l->ours && l->number == s->found)
		s->found = 0;
}

/* dir: the number of our mount there, the last one, which covers the others; 0: none.  NULL: number
 * itself, unless something else has it. */
static unsigned look(const char *dir, unsigned number)
{
	struct search s = {dir, dir ? 0 : number};

	mountinfo_each(look_at, &s);
	return s.found;
}

unsigned mount_connection(const char *dir)
{
	return look(dir, 0);
}

static bool end_connection(unsigned number)
{
	char path[sizeof(CONTROL) + 32];

	(void)snprintf(path, sizeof(path), CONTROL "/%u/abort", number);
	int fd = open(path, O_WRONLY | O_CLOEXEC);
	bool done = fd >= 0 && write(fd, "1", 1) == 1;
	int why = errno;
	if (fd >= 0)
		close(fd);
	errno = why;
	return done;
}

/* As root, where nobody has mounted the control files: in a mount namespace that ends with it. */
static int end_connection_apart(void *number)
{
	return unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
	       mount("fusectl", CONTROL, "fusectl", 0, NULL) < 0 ||
	       !end_connection(*(unsigned *)number);
}

enum err mount_abandon(unsigned connection, char *text, size_t text_len)
{
	if (!look(NULL, connection))
		return ERR_NOENT; /* it has ended, and something else got its number */
	if (end_connection(connection))
		return ERR_OK;
	int why = errno;
	if (geteuid() == 0 && program_call(end_connection_apart, &connection, 0) == 0)
		return ERR_OK;
	return say(text, text_len, ERR_PERM,
		   "the daemon was killed but cannot exit, because programs are waiting for it "
		   "(" CONTROL ": %s). Run as root: mount -t fusectl fusectl " CONTROL
		   "; echo 1 > " CONTROL "/%u/abort",
		   strerror(why), connection);
}
