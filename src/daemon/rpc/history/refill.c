// SPDX-License-Identifier: MIT
/* refill.c - see refill.h */
#include "daemon/rpc/history/refill.h"
#include "base/treewalk.h"
#include "daemon/rpc/history/regain.h"
#include "replica/parts/query/node_emptied.h"

struct refill {
	struct host *host;
	const struct emptied *sides;
	uint64_t count;
	enum err first_error;
};

struct level {
	struct inode_id dir;
	struct past_dir past; /* it, and the removed directories that had its path */
};

/* Descend into an entry, if it is a directory now. */
static enum err enter(struct host *h, struct treewalk *walk, const struct past_dir *parent,
		      struct bytes name)
{
	struct past_entry entry;

	host_lock(h);
	const enum err e = past_enter(node_view(host_node(h)), parent, name, &entry);

	host_unlock(h);
	if (e || entry.ended)
		return e == ERR_NOENT || e == ERR_NOTDIR ? ERR_OK : e;
	return treewalk_enter(walk, &(struct level){entry.inode, entry.dir})
		       ? ERR_OK
		       : fail(ERR_NAMETOOLONG);
}

static enum err visit(void *arg, struct treewalk *walk, void *dir)
{
	struct refill *r = arg;
	const struct level *level = dir;
	struct past_entry next, lost;

	host_lock(r->host);
	struct node *n = host_node(r->host);
	enum err e = past_step(node_view(n), &level->past, treewalk_position(walk), PAST_NOW, &next,
			       NULL);
	const bool is_lost =
		!e && node_emptied_lost(n, r->sides, &level->past, past_name(&next), &lost);

	host_unlock(r->host);
	if (e)
		return e;
	treewalk_advance(walk, past_name(&next));
	if (is_lost) {
		e = regain_removed(r->host, level->dir, &lost);
		r->count += !e;
	}
	if (!e)
		e = enter(r->host, walk, &level->past, past_name(&next));
	if (!r->first_error)
		r->first_error = e;
	return ERR_OK;
}

enum err refill_directory(struct host *h, const struct shown *dir, const struct emptied *sides,
			  uint64_t *ret_count)
{
	struct refill r = {.host = h, .sides = sides};
	struct treewalk walk;
	enum err e = treewalk_init(&walk, sizeof(struct level), PLAN_DEPTH_MAX);

	if (e)
		return e;
	e = enter(h, &walk, &(struct past_dir){1, {dir->at}},
		  (struct bytes){dir->name, dir->name_len});
	if (!e)
		e = treewalk_run(&walk, &(struct treewalk_visitor){&r, visit, NULL});
	treewalk_free(&walk);
	*ret_count = r.count;
	return e ? e : r.first_error;
}
