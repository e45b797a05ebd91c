// SPDX-License-Identifier: MIT
/* twin_dates.c - see twin_dates.h */
#include "fuse/union/twin_dates.h"
#include "fuse/ignore/pathwalk.h"

struct restoring {
	struct unionfs *u;
	struct pathwalk walk;
};

/* Give the shared directory its twin's time, but no later one than limit_ns. */
static void copy_until(struct unionfs *u, const struct twins *dir, int64_t limit_ns)
{
	struct node_stat shared, twin;

	trees_lock(u->trees);
	const bool is_known =
		!node_stat(host_node(u->host), dir->shared, 0, &shared) &&
		!node_stat(host_node(trees_private(u->trees)), dir->private, 0, &twin);

	trees_unlock(u->trees);
	if (!is_known)
		return;
	const int64_t ns = MIN(twin.ctime_ns, limit_ns);
	struct event ev = {.kind = EV_ACCESS, .access = {.inode = dir->shared, .touched_ns = ns}};

	if (ns > shared.ctime_ns)
		(void)!host_step(u->host, &ev);
}

void twin_dates_copy(struct unionfs *u, const struct twins *dir)
{
	copy_until(u, dir, INT64_MAX);
}

static bool find_twins(struct trees *t, struct inode_id dir, struct twins *ret)
{
	return !trees_twins(t, dir, ret) && !inode_none(ret->shared) && !inode_none(ret->private);
}

static enum err restore_from(void *arg, const struct shown *entry)
{
	struct restoring *r = arg;
	struct trees *t = r->u->trees;
	struct node_stat st;
	struct twins dir;

	trees_lock(t);
	const bool is_twin = entry->type == TYPE_DIR && find_twins(t, entry->id, &dir);
	const bool is_ignored = !is_twin && find_twins(t, entry->at, &dir) &&
				!node_stat(host_node(trees_private(t)), entry->id, 0, &st);

	trees_unlock(t);
	if (is_ignored) /* It got its name no later than its ctime. */
		copy_until(r->u, &dir, st.ctime_ns);
	return is_twin ? pathwalk_enter(&r->walk, entry->id) : ERR_OK;
}

void twin_dates_restore(struct unionfs *u)
{
	struct restoring r = {
		u, {.trees = u->trees, .only_private = true, .visit = restore_from, .arg = &r}};

	if (trees_private(u->trees) && !pathwalk_enter(&r.walk, INODE_ROOT))
		(void)!pathwalk_run(&r.walk);
	pathwalk_free(&r.walk);
}
