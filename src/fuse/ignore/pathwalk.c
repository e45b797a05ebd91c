// SPDX-License-Identifier: MIT
/* pathwalk.c - see pathwalk.h */
#include "fuse/ignore/pathwalk.h"

struct level {
	struct inode_id dir;
	size_t path_len;
};

enum err pathwalk_enter(struct pathwalk *w, struct inode_id dir)
{
	if (!w->stack.depth_max &&
	    treewalk_init(&w->stack, sizeof(struct level), VIEW_DEPTH_MAX + 1))
		return ERR_NOMEM;
	return treewalk_enter(&w->stack, &(struct level){dir, w->path.len}) ? ERR_OK
									    : fail(ERR_NAMETOOLONG);
}

static enum err next(void *arg, struct treewalk *stack, void *dir)
{
	struct pathwalk *w = arg;
	const struct level *in = dir;
	const struct bytes after = treewalk_position(stack);
	struct shown s;

	trees_lock(w->trees);
	enum err e = w->only_private
			     ? node_next(host_node(trees_private(w->trees)), in->dir, after, &s)
			     : trees_next(w->trees, in->dir, after, &s);

	trees_unlock(w->trees);
	if (e)
		return e == ERR_NOTDIR ? ERR_NOENT : e; /* the directory has been removed */
	treewalk_advance(stack, (struct bytes){s.name, s.name_len});
	w->path.len = in->path_len;
	wr_raw(&w->path, s.name, s.name_len);
	wr_u8(&w->path, 0);
	e = w->path.bad ? fail(ERR_NOMEM) : w->visit(w->arg, &s);
	return e == ERR_NOENT ? ERR_OK : e;
}

static enum err leave(void *arg, void *dir)
{
	struct pathwalk *w = arg;
	const struct level *in = dir;

	w->path.len = in->path_len;
	return w->leave ? w->leave(w->arg, in->dir) : ERR_OK;
}

enum err pathwalk_run(struct pathwalk *w)
{
	return treewalk_run(&w->stack, &(struct treewalk_visitor){w, next, leave});
}

void pathwalk_free(struct pathwalk *w)
{
	treewalk_free(&w->stack);
	wr_fini(&w->path);
}
