// SPDX-License-Identifier: MIT
/*
 * unionfs_checkouts.c - see unionfs_checkouts.h
 *
 * Each git directory hashes to a slot with the thread that holds its lock.  A collision, or a
 * restart of the daemon, forgets a holder.  That can cause an alert too many, or leave a
 * tracked file in a local build directory until git replaces its index.
 */
#include "fuse/union/unionfs_checkouts.h"
#include "fuse/union/unionfs_impl.h"
#include "replica/special/repo.h"
#include "replica/special/toolfile.h"

static bool is_lock(struct bytes name)
{
	return toolfile_is(name, TOOLFILE_GIT_INDEX_LOCK);
}

static void set_holder(struct unionfs *u, struct inode_id dir, uint32_t thread)
{
	u->checkout_threads[(dir.inc + dir.op) % ARRAY_LEN(u->checkout_threads)] = thread;
}

static bool has(const struct repo_dir *dir, const char *name, enum repo_type type)
{
	struct unionfs *u = dir->source;
	struct shown s;

	trees_lock(u->trees);
	const enum err e = trees_lookup(u->trees, dir->id, bytes_text(name), &s);

	trees_unlock(u->trees);
	return !e && repo_type_matches(type, s.type == TYPE_DIR);
}

void unionfs_checkouts_note(struct unionfs *u, struct inode_id dir, const struct event *ev)
{
	if (ev->kind == EV_MAKE && is_lock(ev->make.name) &&
	    repo_has_head((struct repo_dir){has, u, dir}))
		set_holder(u, dir, context_thread());
	if (ev->kind == EV_UNLINK && is_lock(ev->name.name))
		set_holder(u, dir, 0);
	if (ev->kind == EV_RENAME && is_lock(ev->rename.from))
		set_holder(u, dir, 0);
}

bool unionfs_checkouts_is_running(struct unionfs *u)
{
	const uint32_t thread = context_thread();

	if (!thread) /* it is outside the mount's PID namespace */
		return false;
	for (size_t k = 0; k < ARRAY_LEN(u->checkout_threads); k++)
		if (u->checkout_threads[k] == thread)
			return true;
	return false;
}

bool unionfs_checkouts_is_removing(struct unionfs *u, struct bytes name)
{
	return unionfs_checkouts_is_running(u) && !is_lock(name);
}
