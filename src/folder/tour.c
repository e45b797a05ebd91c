// SPDX-License-Identifier: MIT
/* tour.c - see tour.h */
#include "folder/tour.h"
#include <stdlib.h>

#define DEPTH_MAX (PATHS_ENTRY_MAX / 2 + 1) /* no path has more */

struct level { /* a directory that is being walked */
	struct inode_id inode;
	struct view_attr a;
	size_t path_len;
	char after[NAME_BYTES_MAX + 1];
	size_t after_len;
};
struct walk {
	struct host *host;
	const struct tour_visitor *v;
	struct tour_item e;
	uint64_t skipped;
	size_t depth;
	struct level at[DEPTH_MAX];
};

/* The next entry of the deepest directory. */
static enum err next(struct walk *w)
{
	struct level *l = &w->at[w->depth - 1];
	struct node *n = host_node(w->host);
	struct node_stat st = {0};
	struct shown s;

	host_lock(w->host);
	const struct bytes after = {(const uint8_t *)l->after, l->after_len};
	enum err e = view_next(node_view(n), l->inode, after, &s);
	if (!e)
		e = node_stat(n, s.id, 0, &st);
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
	memcpy(l->after, s.name, s.name_len);
	l->after_len = s.name_len;
	l->after[l->after_len] = 0;
	const size_t room = sizeof(w->e.path) - l->path_len;
	const int len =
		snprintf(w->e.path + l->path_len, room, "%s%s", l->path_len ? "/" : "", l->after);
	return len < (int)room ? ERR_OK : fail(ERR_NAMETOOLONG);
}

static void enter(struct walk *w, struct inode_id inode, const struct view_attr *a)
{
	assert(w->depth < DEPTH_MAX);
	w->at[w->depth++] = (struct level){.inode = inode, .a = *a, .path_len = strlen(w->e.path)};
}

enum err tour(struct host *h, const struct tour_visitor *v, uint64_t *skipped)
{
	struct walk *w = calloc(1, sizeof(*w));
	const struct view_attr root = {.type = TYPE_DIR, .mode = 0755, .mtime_ns = -1};
	enum err e = ERR_OK;

	if (!w)
		return fail(ERR_NOMEM);
	w->host = h;
	w->v = v;
	enter(w, inode_none(v->below) ? INODE_ROOT : v->below, &root);
	while (!e && w->depth && !(v->stop && *v->stop)) {
		const struct level *l = &w->at[w->depth - 1];
		e = next(w);
		if (!e) {
			v->entry(v->arg, &w->e);
			if (w->e.a.type == TYPE_DIR)
				enter(w, w->e.inode, &w->e.a);
		} else if (e == ERR_NAMETOOLONG) {
			e = ERR_OK;
			w->skipped++;
			v->skipped(v->arg, w->e.path);
		} else if (e == ERR_NOENT) {
			e = ERR_OK;
			w->e.path[l->path_len] = 0;
			if (v->left)
				v->left(v->arg, w->e.path, &l->a);
			w->depth--;
		}
	}
	*skipped += w->skipped;
	free(w);
	return e;
}
