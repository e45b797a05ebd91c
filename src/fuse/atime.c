// SPDX-License-Identifier: MIT
/*
 * atime.c - see atime.h
 *
 * The kernel leaves access times to a FUSE daemon, but keeps the options to itself.  So they are
 * read from the table of mounts, anew whenever poll(2) says that it has changed.  A mount that is
 * not seen from here counts as relatime.
 */
#include "fuse/atime.h"
#include "os/clock.h"
#include "os/mountinfo.h"
#include <fcntl.h>
#include <mntent.h>
#include <poll.h>
#include <unistd.h>

#define DAY_NS (INT64_C(24) * 3600 * 1000000000)

static void take_options(void *mount, const struct mountinfo *l)
{
	const struct mntent e = {.mnt_opts = l->options};
	struct mount *m = mount;

	if (!l->ours || strcmp(l->on, m->dir) != 0)
		return;
	m->atime.never = hasmntopt(&e, "noatime") || hasmntopt(&e, "ro");
	m->atime.always = !hasmntopt(&e, "relatime");
	m->atime.no_dirs = hasmntopt(&e, "nodiratime");
}

void atime_init(struct mount *m)
{
	m->atime.table = open(MOUNTINFO_PATH, O_RDONLY | O_CLOEXEC);
	mountinfo_each(take_options, m);
}

void atime_fini(struct mount *m)
{
	if (m->atime.table >= 0)
		(void)close(m->atime.table);
}

static bool is_due(const struct mount *m, const struct node_stat *s)
{
	if (m->atime.never || (m->atime.no_dirs && s->a.type == TYPE_DIR))
		return false;
	return m->atime.always || s->atime_ns <= MAX(s->mtime_ns, s->ctime_ns) ||
	       s->atime_ns <= clock_wall_ms() * 1000000 - DAY_NS;
}

bool atime_read(struct mount *m, struct inode_id inode)
{
	struct pollfd table = {.fd = m->atime.table, .events = POLLPRI};
	struct event ev = {.kind = EV_ACCESS, .access = {.inode = inode}};
	struct node_stat s;

	unionfs_lock(m->fs); /* also for the options: only one thread hears of a change */
	if (poll(&table, 1, 0) > 0)
		mountinfo_each(take_options, m);
	const bool due = !unionfs_stat(m->fs, inode, 0, &s) && is_due(m, &s);
	unionfs_unlock(m->fs);
	return due && !unionfs_step(m->fs, inode, &ev);
}
