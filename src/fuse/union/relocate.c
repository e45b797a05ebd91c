// SPDX-License-Identifier: MIT
/*
 * relocate.c - see relocate.h
 *
 * The trees are merged by path, but each twin also stores the id of its shared partner.  When the
 * shared entry at a twin's place changes, the next request first moves the twins to their partners.
 * They all step aside before any is placed, because directories may have swapped their names.
 *
 * The same sweep handles a .trashinfo whose name another device has taken (trashinfo.h), a file of
 * local build output that hides a shared entry, and the caches of a removed directory
 * (stale_caches.h).
 *
 * I1  nothing is replaced, and only empty directories, such .trashinfo files and caches are removed
 * I2  the stored ids alone say what is left to do, so the next start completes an interrupted move
 */
#include "fuse/union/relocate.h"
#include "fuse/ignore/builds.h"
#include "fuse/ignore/pathwalk.h"
#include "fuse/union/route.h"
#include "fuse/union/stale_caches.h"
#include "fuse/union/trashinfo.h"
#include "os/clock.h"
#include "replica/special/envfile.h"
#include "replica/special/trash_path.h"
#include <inttypes.h>

#define RETRY_USEC 2000000 /* after an error, such as a full disk */

struct sweep {
	struct unionfs *u;
	struct pathwalk walk;
	struct wr misplaced; /* an array of struct shown */
	struct wr abandoned; /* the ids of the twins whose partners have just been removed */
	bool is_start; /* the kernel cannot be told of a change yet */
	bool has_changed;
};

static struct bytes name_of(const struct shown *s)
{
	return (struct bytes){s->name, s->name_len};
}

/* Find where the partner of a twin is now.  The caller holds the lock. */
static bool find_partner(struct trees *t, struct inode_id twin, struct shown *ret)
{
	struct inode_id id = INODE_ROOT;

	return (inode_equal(twin, INODE_ROOT) || trees_partner(t, twin, &id)) && !inode_none(id) &&
	       !view_find(trees_view(t, INODE_ROOT), id, ret);
}

/* Ignored files do not follow into the trash, which their owner would empty without looking. */
static bool is_in_trash(struct trees *t, struct inode_id dir)
{
	struct wr path = {0};
	const bool is =
		!trees_path(t, dir, &path) && trash_path_level(wr_view(&path)) != TRASH_OUTSIDE;

	wr_fini(&path);
	return is;
}

static enum err move(struct host *h, const struct shown *s, struct inode_id dir, struct bytes name)
{
	return host_step(
		h, &(struct event){.kind = EV_RENAME,
				   .rename = {s->at, dir, name_of(s), name, LOCAL_NOREPLACE}});
}

static enum err move_aside(struct host *h, const struct shown *s, struct inode_id dir)
{
	char name[NAME_BYTES_MAX + 1];

	(void)snprintf(name, sizeof(name), "%.200s.moved-%" PRIx64, (const char *)s->name,
		       ids_ino(s->id));
	return move(h, s, dir, bytes_text(name));
}

/* Return true if a file of local build output hides a shared entry.  Each device must show the same
 * tracked files, and a tool can make this one again. */
static bool is_in_the_way(struct sweep *w, const struct shown *s)
{
	struct trees *t = w->u->trees;
	struct shown parent;
	struct ruling r;

	trees_lock(t);
	const bool is_hiding_output =
		find_partner(t, s->at, &parent) && !is_in_trash(t, parent.id) &&
		!view_lookup(trees_view(t, INODE_ROOT), parent.id, name_of(s), &(struct shown){}) &&
		builds_is_within_marked(t, s->at);

	trees_unlock(t);
	if (!is_hiding_output)
		return false;
	if (envfile_is_name(name_of(s))) /* A colleague must not be able to replace its keys. */
		return false;
	rules_judge_path(w->u->rules, wr_view(&w->walk.path), false, false, &r);
	if (r.behind)
		return false;
	return !r.ignored || r.build != RULING_NO_BUILD; /* Otherwise a written rule keeps it. */
}

/* here is {0, 0} if the partner has been removed or trashed. */
static enum err change_partner(struct sweep *w, struct inode_id twin, struct inode_id here)
{
	if (inode_none(here)) {
		if (w->is_start)
			return ERR_OK;
		wr_raw(&w->abandoned, &twin, sizeof(twin));
	}
	return trees_set_partner(w->u->trees, twin, &here);
}

static enum err check_file(struct sweep *w, const struct shown *s)
{
	if (!w->is_start && is_in_the_way(w, s)) { /* If it cannot move, the status names it. */
		w->has_changed |= !move_aside(trees_private(w->u->trees), s, s->at);
		return ERR_OK;
	}
	if (!route_check_trashinfo(w->u, s->at, name_of(s)))
		return ERR_OK;
	w->has_changed = true;
	return trashinfo_give_way(w->u->trees, s->at, name_of(s));
}

static enum err check_twin(void *arg, const struct shown *twin)
{
	struct sweep *w = arg;
	struct trees *t = w->u->trees;
	struct inode_id stored = {0, 0}, here = {0, 0};
	struct shown parent, s;

	if (twin->type != TYPE_DIR)
		return check_file(w, twin);
	trees_lock(t);
	if (find_partner(t, twin->at, &parent)) {
		route_watch(w->u, parent.id, name_of(twin));
		if (!view_lookup(trees_view(t, INODE_ROOT), parent.id, name_of(twin), &s) &&
		    s.type == TYPE_DIR)
			here = s.id;
	}
	const bool was_twin = trees_partner(t, twin->id, &stored);
	const bool is_misplaced =
		find_partner(t, twin->id, &s) && !inode_equal(s.id, here) && !is_in_trash(t, s.id);
	enum err e = ERR_OK;

	trees_unlock(t);
	if (is_misplaced)
		wr_raw(&w->misplaced, twin, sizeof(*twin));
	else if (!inode_equal(stored, here))
		e = change_partner(w, twin->id, here);
	if (!inode_none(here))
		route_watch_build(w->u, &(struct twins){here, twin->id});
	return e || (!was_twin && inode_none(here)) ? e : pathwalk_enter(&w->walk, twin->id);
}

static enum err find_misplaced(struct sweep *w)
{
	w->walk = (struct pathwalk){
		.trees = w->u->trees, .only_private = true, .visit = check_twin, .arg = w};
	for (size_t i = 0; i < ARRAY_LEN(w->u->watched); i++)
		w->u->watched[i] = 0;
	enum err e = pathwalk_enter(&w->walk, INODE_ROOT);

	if (!e)
		e = pathwalk_run(&w->walk);
	pathwalk_free(&w->walk);
	return w->misplaced.bad || w->abandoned.bad ? fail(ERR_NOMEM) : e;
}

static enum err find(struct host *h, struct inode_id id, struct shown *ret)
{
	host_lock(h);
	const enum err e = view_find(node_view(host_node(h)), id, ret);

	host_unlock(h);
	return e;
}

/* Move all entries of a twin into the private directory that is at its partner's path already. */
static enum err merge(struct host *h, struct inode_id twin, struct inode_id into)
{
	for (struct shown s;;) {
		host_lock(h);
		enum err e = node_next(host_node(h), twin, bytes_text(""), &s);

		host_unlock(h);
		if (e)
			return e == ERR_NOENT ? ERR_OK : e;
		e = move(h, &s, into, name_of(&s));
		if (e == ERR_EXIST)
			e = move_aside(h, &s, into); /* the next sweep merges it if it is a twin */
		if (e)
			return e;
	}
}

/* Move a twin that has stepped aside to its partner.  was is its former entry. */
static enum err place(struct unionfs *u, const struct shown *was)
{
	struct host *h = trees_private(u->trees);
	struct shown twin, partner;
	struct inode_id dir;

	if (find(h, was->id, &twin)) /* it has become empty */
		return ERR_OK;
	struct inode_id left = twin.at;

	trees_lock(u->trees);
	const bool exists = find_partner(u->trees, twin.id, &partner);

	trees_unlock(u->trees);
	enum err e = exists ? route_dir(u, partner.at, true, &dir) : ERR_NOENT;

	if (!e)
		e = move(h, &twin, dir, name_of(&partner));
	if (e == ERR_EXIST) {
		left = twin.id;
		e = route_dir(u, partner.id, true, &dir);
		if (!e && !inode_equal(dir, twin.id))
			e = merge(h, twin.id, dir);
	}
	if (e) {
		(void)!move(h, &twin, twin.at, name_of(was));
		/* If an ignored file is in the way, the twin stays as after a removal. */
		return e == ERR_NOTDIR
			       ? trees_set_partner(u->trees, twin.id, &(struct inode_id){0, 0})
			       : e;
	}
	while (!inode_equal(left, INODE_ROOT) && !find(h, left, &twin) &&
	       !host_step(h, &(struct event){.kind = EV_RMDIR, .name = {twin.at, name_of(&twin)}}))
		left = twin.at;
	return ERR_OK;
}

/* Returns ERR_AGAIN if something was moved. */
static enum err sweep(struct unionfs *u)
{
	struct sweep w = {.u = u};
	enum err e = find_misplaced(&w);
	const struct shown *twins = (const void *)w.misplaced.at;
	size_t count = 0;

	while (!e && count < w.misplaced.len / sizeof(*twins)) {
		e = move_aside(trees_private(u->trees), &twins[count], twins[count].at);
		count += !e;
	}
	for (size_t i = 0; i < count; i++) {
		const enum err failed = place(u, &twins[i]);

		e = e ? e : failed;
	}
	const struct inode_id *abandoned = (const void *)w.abandoned.at;

	for (size_t i = 0; !e && i < w.abandoned.len / sizeof(*abandoned); i++)
		w.has_changed |= stale_caches_remove(u->trees, abandoned[i]);
	wr_fini(&w.abandoned);
	wr_fini(&w.misplaced);
	if (!count && !w.has_changed)
		return e;
	nodes_all_due(u->nodes);
	lists_changed(u->lists, 0);
	notify_kick(u->notify);
	return e ? e : ERR_AGAIN;
}

void relocate_start(struct unionfs *u)
{
	struct sweep w = {.u = u, .is_start = true};

	if (trees_private(u->trees))
		(void)!find_misplaced(&w); /* the first request tries again */
	wr_fini(&w.misplaced);
	u->may_be_misplaced = true;
}

void relocate_pending(struct unionfs *u)
{
	if (!u->may_be_misplaced || clock_usec() < u->relocate_after_usec)
		return;
	context_lock(u->turns, CONTEXT_EXCLUSIVE);
	pthread_mutex_lock(&u->twins_lock);
	enum err e = u->may_be_misplaced && trees_private(u->trees) ? ERR_AGAIN : ERR_OK;

	u->may_be_misplaced = false;
	for (int round = 0; e == ERR_AGAIN && round < 16; round++)
		e = sweep(u);
	if (e) {
		u->relocate_after_usec = clock_usec() + RETRY_USEC;
		u->may_be_misplaced = true;
	}
	pthread_mutex_unlock(&u->twins_lock);
	context_lock(u->turns, CONTEXT_UNLOCKED);
}
