// SPDX-License-Identifier: MIT
/*
 * dotpeerfs.c - the name ".peerfs" in the root of a mount: see dotpeerfs.h
 *
 * Users must be able to create their own ".peerfs".  But mkdir(2) starts with a lookup, fails with
 * EEXIST if that finds anything, and FUSE does not say what a lookup is for.  The cache tells the
 * two kinds apart.  While the kernel has a valid entry for a name, it asks again only
 *
 *	- for a call that creates the name: mkdir, mknod, symlink, link, rename, open with O_EXCL;
 *	- when it repeats a call after ESTALE, which this module is told about.
 *
 * The first kind gets ENOENT.  The kernel then drops its entry and asks once more, gets ENOENT
 * again, and sends the request that creates the name.
 *
 * This needs the entry to be cached in advance, so "peerfs mount" looks it up, and peerfs-poke does
 * whenever the kernel has dropped it.  Otherwise the first attempt fails with EEXIST, and caches
 *it. open(2) with O_CREAT alone never asks again, so it fails with EISDIR.
 */
#include "fuse/dotpeerfs.h"
#include "fuse/answer.h"
#include "fuse/past/pastnodes.h"
#include "fuse/poke.h"
#include "os/clock.h"

#define FOREVER_SECONDS (100 * 365 * 24 * 3600.0)
#define THREAD_SLOTS 64

/* Lookups that race with the first one may find the entry before it is valid, and ask again. */
#define RACE_USEC (UINT64_C(100) * 1000)

enum next_lookup { NEXT_UNKNOWN, NEXT_CREATES, NEXT_RETRIES };

struct dotpeerfs {
	pthread_mutex_t lock;
	bool is_cached; /* the kernel was given the entry, and is not known to have dropped it */
	uint64_t valid_usec; /* from this time on, it has certainly finished that lookup */
	struct expectation {
		uint32_t thread;
		enum next_lookup next;
	} threads[THREAD_SLOTS]; /* by the remainder of the thread id */
};

struct dotpeerfs *dotpeerfs_new(void)
{
	struct dotpeerfs *d = calloc(1, sizeof(*d));

	if (d)
		pthread_mutex_init(&d->lock, NULL);
	return d;
}

void dotpeerfs_free(struct dotpeerfs *d)
{
	if (d)
		pthread_mutex_destroy(&d->lock);
	free(d);
}

bool dotpeerfs_is_virtual(struct mount *m, uint64_t parent, const char *name)
{
	struct shown entry;

	if (!dotpeerfs_is_name(parent, name) || context_is_resent())
		return false;
	unionfs_lock(m->fs);
	const enum err e = unionfs_lookup(m->fs, INODE_ROOT, bytes_text(name), &entry);

	unionfs_unlock(m->fs);
	return e == ERR_NOENT;
}

void dotpeerfs_stat(const struct mount *m, uint64_t id, struct stat *ret)
{
	/* Without write permission, the kernel would answer EACCES in place of EROFS. */
	const struct node_stat s = {.a = {.type = TYPE_DIR, .mode = 0755, .nlink = 1}};

	answer_fill(m, id, &s, ret);
}

/* Return true if the kernel has the virtual directory in memory.  FORGET would say so too late. */
static bool kernel_has_inode(const struct mount *m)
{
	return fuse_lowlevel_notify_inval_inode(m->session, PASTNODES_TOP, -1, 0) == 0;
}

/* Decide whether the current lookup is part of a call that creates the name. */
static bool is_for_creation(struct mount *m, bool may_create)
{
	struct dotpeerfs *d = m->dotpeerfs;
	const uint32_t thread = context_thread();
	const bool has_inode = kernel_has_inode(m);
	const uint64_t now = clock_usec();

	pthread_mutex_lock(&d->lock);
	struct expectation *slot = &d->threads[thread % THREAD_SLOTS];
	const enum next_lookup expected = slot->thread == thread ? slot->next : NEXT_UNKNOWN;
	const bool revalidates = d->is_cached && has_inode && now >= d->valid_usec;
	const bool starts_creation = may_create && revalidates && expected == NEXT_UNKNOWN;
	const bool creates = starts_creation || expected == NEXT_CREATES;

	if (starts_creation || slot->thread == thread)
		*slot = (struct expectation){thread, starts_creation ? NEXT_CREATES : NEXT_UNKNOWN};
	if (!revalidates && now >= d->valid_usec)
		d->valid_usec = now + RACE_USEC;
	d->is_cached = !creates;
	pthread_mutex_unlock(&d->lock);
	return creates;
}

void dotpeerfs_lookup(fuse_req_t req)
{
	struct mount *m = fuse_req_userdata(req);
	struct fuse_entry_param entry = {.ino = PASTNODES_TOP,
					 .entry_timeout = FOREVER_SECONDS,
					 .attr_timeout = MOUNT_TIMEOUT};

	if (is_for_creation(m, !poke_is(m->poke, req))) {
		answer_error(req, ERR_NOENT);
		return;
	}
	dotpeerfs_stat(m, PASTNODES_TOP, &entry.attr);
	if (fuse_reply_entry(req, &entry))
		dotpeerfs_dropped(m);
}

void dotpeerfs_entered(fuse_req_t req)
{
	struct mount *m = fuse_req_userdata(req);
	struct dotpeerfs *d = m->dotpeerfs;
	const bool came_from_root = poke_is(m->poke, req);

	pthread_mutex_lock(&d->lock);
	d->valid_usec = 0;
	d->is_cached |= came_from_root; /* it may have been cached again before a drop was noted */
	pthread_mutex_unlock(&d->lock);
}

void dotpeerfs_expect_retry(struct mount *m)
{
	struct dotpeerfs *d = m->dotpeerfs;
	const uint32_t thread = context_thread();

	pthread_mutex_lock(&d->lock);
	d->threads[thread % THREAD_SLOTS] = (struct expectation){thread, NEXT_RETRIES};
	pthread_mutex_unlock(&d->lock);
}

void dotpeerfs_dropped(struct mount *m)
{
	pthread_mutex_lock(&m->dotpeerfs->lock);
	m->dotpeerfs->is_cached = false;
	pthread_mutex_unlock(&m->dotpeerfs->lock);
	poke_look_up_virtual(m->poke);
}

void dotpeerfs_invalidate(struct mount *m)
{
	nodes_unlisted_name_due(m->nodes,
				&(struct nodes_place){NODES_ROOT, bytes_text(VIRTUAL_TOP)});
	notify_kick(m->notify);
}

void dotpeerfs_changed(struct mount *m, const struct change *c, bool is_news)
{
	const bool is_name =
		c->kind == CHANGE_ENTRY && inode_equal(c->inode, INODE_ROOT) &&
		bytes_equal((struct bytes){c->name, c->name_len}, bytes_text(VIRTUAL_TOP));

	if (is_name)
		dotpeerfs_dropped(m);
	if (is_news && (is_name || c->kind == CHANGE_ALL))
		dotpeerfs_invalidate(m);
}
