// SPDX-License-Identifier: MIT
/*
 * checkouts.c - see checkouts.h
 *
 * Each git directory hashes to a slot with the thread that holds its lock.  A collision, or a
 * restart of the daemon, forgets a holder.  That can only cause an alert too many.
 */
#include "fuse/checkouts.h"
#include "replica/special/repo.h"
#include "replica/special/toolfile.h"

static bool is_lock(struct bytes name)
{
	return toolfile_is(name, TOOLFILE_GIT_INDEX_LOCK);
}

static void set_holder(struct mount *m, struct inode_id dir, uint32_t thread)
{
	m->checkout_threads[(dir.inc + dir.op) % ARRAY_LEN(m->checkout_threads)] = thread;
}

static bool has(const struct repo_dir *dir, const char *name, enum repo_type type)
{
	struct mount *m = dir->source;
	struct shown s;

	unionfs_lock(m->fs);
	const enum err e = unionfs_lookup(m->fs, dir->id, bytes_text(name), &s);

	unionfs_unlock(m->fs);
	return !e && repo_type_matches(type, s.type == TYPE_DIR);
}

void checkouts_note(struct mount *m, struct inode_id dir, const struct event *ev)
{
	if (ev->kind == EV_MAKE && is_lock(ev->make.name) &&
	    repo_has_head((struct repo_dir){has, m, dir}))
		set_holder(m, dir, context_thread());
	if (ev->kind == EV_UNLINK && is_lock(ev->name.name))
		set_holder(m, dir, 0);
	if (ev->kind == EV_RENAME && is_lock(ev->rename.from))
		set_holder(m, dir, 0);
}

bool checkouts_is_removing(struct mount *m, struct bytes name)
{
	const uint32_t thread = context_thread();

	if (!thread) /* it is outside the mount's PID namespace */
		return false;
	for (size_t k = 0; k < ARRAY_LEN(m->checkout_threads); k++)
		if (m->checkout_threads[k] == thread)
			return !is_lock(name);
	return false;
}
