// SPDX-License-Identifier: MIT
/* tour.c - see tour.h */
#include "folder/tour.h"
#include "base/map.h"
#include "base/treewalk.h"
#include "replica/tree/query/subdirs.h"
#include <stdlib.h>

#define DEPTH_MAX (PATHS_ENTRY_MAX / 2 + 1) /* no path has more */

struct level { /* a directory that is being walked */
	struct inode_id inode;
	struct view_attr a;
	size_t path_len;
};
struct walk {
	struct host *host;
	const struct tour_visitor *v;
	struct tour_item e;
	uint64_t skipped;
	const char *from; /* the names of v->from that the walk has not reached yet */
};

/* Look up the next name of the starting path.  If it is gone, the walk continues after it. */
static enum err find_start(struct walk *w, struct treewalk *tree, const struct level *l,
			   struct shown *ret)
{
	const struct bytes name = {(const uint8_t *)w->from, strcspn(w->from, "/")};
	const char *rest = w->from + name.len;

	w->from = "";
	if (!name.len || name.len > NAME_BYTES_MAX)
		return ERR_NOENT;
	treewalk_advance(tree, name);
	const enum err e = view_lookup(node_view(host_node(w->host)), l->inode, name, ret);

	if (!e && ret->type == TYPE_DIR && *rest)
		w->from = rest + 1;
	return e;
}

/* The lock is held. */
static enum err find_next(struct walk *w, struct treewalk *tree, const struct level *l,
			  struct shown *ret)
{
	struct node *n = host_node(w->host);
	const enum err e = *w->from ? find_start(w, tree, l, ret) : ERR_NOENT;

	if (e != ERR_NOENT)
		return e;
	const struct bytes after = treewalk_position(tree);

	if (w->v->skips_files)
		return subdirs_next(node_view(n), l->inode, after, ret);
	return w->v->with_journals ? node_next(n, l->inode, after, ret)
				   : view_next(node_view(n), l->inode, after, ret);
}

/* The next entry of the deepest directory. */
static enum err next(struct walk *w, struct treewalk *tree, const struct level *l)
{
	struct node_stat st = {0};
	struct shown s;

	host_lock(w->host);
	enum err e = find_next(w, tree, l, &s);
	if (!e)
		e = node_stat(host_node(w->host), s.id, 0, &st);
	if (!e) {
		w->e.inode = s.id;
		w->e.file = s.file;
		w->e.a = st.a;
		w->e.a.mtime_ns = st.mtime_ns; /* of what is no version yet, too */
		w->e.size = st.size;
		w->e.target[0] = 0;
		if (st.a.type == TYPE_SYMLINK)
			(void)snprintf(w->e.target, sizeof(w->e.target), "%.*s",
				       (int)st.a.target.len, (const char *)st.a.target.at);
	}
	host_unlock(w->host);
	if (e)
		return e;
	treewalk_advance(tree, (struct bytes){s.name, s.name_len});
	const size_t room = sizeof(w->e.path) - l->path_len;
	const int len = snprintf(w->e.path + l->path_len, room, "%s%s", l->path_len ? "/" : "",
				 (const char *)treewalk_position(tree).at);
	return len < (int)room ? ERR_OK : fail(ERR_NAMETOOLONG);
}

static void enter(struct walk *w, struct treewalk *tree, struct inode_id inode,
		  const struct view_attr *a)
{
	const bool entered = treewalk_enter(tree, &(struct level){inode, *a, strlen(w->e.path)});

	assert(entered);
}

static enum err visit(void *arg, struct treewalk *tree, void *dir)
{
	struct walk *w = arg;
	uint8_t key[INODE_ID_LEN];

	if (w->v->stop && *w->v->stop)
		return ERR_CANCELED;
	const enum err e = next(w, tree, dir);

	if (e == ERR_NAMETOOLONG) {
		w->skipped++;
		w->v->skipped(w->v->arg, w->e.path);
		return ERR_OK;
	}
	if (e)
		return e;
	w->v->entry(w->v->arg, &w->e);
	if (w->e.a.type == TYPE_DIR && (!w->v->only || map_get(w->v->only, ids_key(key, w->e.inode),
							       &(struct bytes){NULL, 0})))
		enter(w, tree, w->e.inode, &w->e.a);
	return ERR_OK;
}

static enum err leave(void *arg, void *dir)
{
	struct walk *w = arg;
	const struct level *l = dir;

	w->e.path[l->path_len] = 0;
	if (w->v->left)
		w->v->left(w->v->arg, w->e.path, &l->a);
	return ERR_OK;
}

enum err tour(struct host *h, const struct tour_visitor *v, uint64_t *skipped)
{
	const struct view_attr root = {.type = TYPE_DIR, .mode = 0755, .mtime_ns = -1};
	struct walk *w = calloc(1, sizeof(*w));
	struct treewalk tree;

	if (!w || treewalk_init(&tree, sizeof(struct level), DEPTH_MAX)) {
		free(w);
		return fail(ERR_NOMEM);
	}
	w->host = h;
	assert(!v->from || (!v->only && !v->skips_files));
	w->v = v;
	w->from = v->from ? v->from : "";
	enter(w, &tree, inode_none(v->below) ? INODE_ROOT : v->below, &root);
	const enum err e = treewalk_run(&tree, &(struct treewalk_visitor){w, visit, leave});

	treewalk_free(&tree);
	*skipped += w->skipped;
	free(w);
	return e == ERR_CANCELED ? ERR_OK : e;
}
