// SPDX-License-Identifier: MIT
/*
 * stale_caches.c - remove the caches that alone keep a removed directory: see stale_caches.h
 *
 * An ignored file has no history, so one walk makes sure before a second one removes.
 *
 * I1  Only caches that nobody edits are removed, if the built-in rule has made them local, and the
 *     former twins that held them.  Other build directories stay, and the status names them.
 * I2  A repository is work, even in a cache.
 */
#include "fuse/union/stale_caches.h"
#include "fuse/ignore/builds.h"
#include "fuse/ignore/pathwalk.h"
#include "replica/special/builddir.h"
#include "replica/special/repo.h"

static struct bytes name_of(const struct shown *s)
{
	return (struct bytes){s->name, s->name_len};
}

/* The caller holds the lock. */
static bool is_dispensable(struct trees *t, const struct shown *s)
{
	struct inode_id partner;

	if (repo_system_of(name_of(s)) != REPO_NONE) /* I2 */
		return false;
	if (builds_is_within_marked(t, s->at))
		return true;
	if (s->type != TYPE_DIR)
		return false;
	if (builds_is_marked(t, s->id)) /* I1 */
		return builddir_is_disposable(name_of(s));
	return trees_partner(t, s->id, &partner) && inode_none(partner);
}

struct survey {
	struct pathwalk walk;
	bool has_cache;
};

static enum err check_entry(void *arg, const struct shown *s)
{
	struct survey *survey = arg;
	struct trees *t = survey->walk.trees;

	trees_lock(t);
	const bool may_go = is_dispensable(t, s);

	survey->has_cache |= s->type == TYPE_DIR && builds_is_marked(t, s->id);
	trees_unlock(t);
	if (!may_go)
		return ERR_NOTEMPTY;
	return s->type == TYPE_DIR ? pathwalk_enter(&survey->walk, s->id) : ERR_OK;
}

static enum err remove_entry(void *pathwalk, const struct shown *s)
{
	struct pathwalk *w = pathwalk;

	if (s->type == TYPE_DIR)
		return pathwalk_enter(w, s->id);
	return host_step(trees_private(w->trees),
			 &(struct event){.kind = EV_UNLINK, .name = {s->at, name_of(s)}});
}

/* Find the entry of a private directory. */
static enum err find(struct trees *t, struct inode_id dir, struct shown *ret)
{
	trees_lock(t);
	const enum err e = view_find(trees_view(t, dir), dir, ret);

	trees_unlock(t);
	return e;
}

static enum err remove_dir(void *pathwalk, struct inode_id dir)
{
	const struct pathwalk *w = pathwalk;
	struct shown s;
	const enum err e = find(w->trees, dir, &s);

	if (e)
		return e;
	return host_step(trees_private(w->trees),
			 &(struct event){.kind = EV_RMDIR, .name = {s.at, name_of(&s)}});
}

static enum err walk(struct pathwalk *w, struct inode_id top)
{
	enum err e = pathwalk_enter(w, top);

	if (!e)
		e = pathwalk_run(w);
	pathwalk_free(w);
	return e;
}

/* Return true if a directory is a twin that does not lie in build output. */
static bool is_plain_twin(struct trees *t, struct inode_id dir)
{
	if (inode_equal(dir, INODE_ROOT))
		return false;
	trees_lock(t);
	const bool is =
		trees_partner(t, dir, &(struct inode_id){}) && !builds_is_within_marked(t, dir);

	trees_unlock(t);
	return is;
}

bool stale_caches_is_leftover(struct trees *t, const struct shown *s)
{
	struct inode_id partner;

	if (s->type != TYPE_DIR)
		return false;
	trees_lock(t);
	const bool is_in_removed_dir = trees_is_private(t, s->at) &&
				       trees_partner(t, s->at, &partner) && inode_none(partner);
	const bool is = is_in_removed_dir && builds_is_marked(t, s->id);

	trees_unlock(t);
	return is;
}

bool stale_caches_remove(struct trees *t, struct inode_id twin)
{
	struct survey survey = {
		.walk = {t, .only_private = true, .visit = check_entry, .arg = &survey}};
	struct pathwalk w = {t, .only_private = true, .visit = remove_entry, .leave = remove_dir,
			     .arg = &w};
	struct shown s;

	if (find(t, twin, &s) || !is_plain_twin(t, twin) || walk(&survey.walk, twin))
		return false;
	if (!survey.has_cache) /* An empty directory of an ignored tree may have been a twin. */
		return false;
	enum err e = walk(&w, twin);

	/* The twins above it may be empty now. */
	for (twin = s.at; !e && is_plain_twin(t, twin) && !find(t, twin, &s); twin = s.at)
		e = remove_dir(&w, twin);
	return true;
}
