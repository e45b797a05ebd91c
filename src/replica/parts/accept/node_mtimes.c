// SPDX-License-Identifier: MIT
/*
 * node_mtimes.c - a late edit of a source file gets the mtime of its arrival: see node_mtimes.h
 *
 * Most programs save by replacing the inode, and the records for the old and the new file can come
 * in any order.  A file that loses its name late therefore leaves the time of its last open with
 * its directory, and a file that gets a name there takes that time over.
 */
#include "replica/parts/accept/node_mtimes.h"
#include "replica/parts/core/core.h"
#include "replica/special/builddir.h"
#include "replica/special/repo.h"
#include "replica/tree/cells.h"
#include "replica/tree/last_open.h"
#include "replica/tree/notes.h"
#include "replica/tree/view/facts.h"

static bool has_entry(struct view *v, struct inode_id dir, const char *name, struct shown *ret)
{
	return view_lookup(v, dir, bytes_text(name), ret) == ERR_OK;
}

struct asked_dir {
	struct view *view;
	struct inode_id id;
};

static bool has_name(const void *asked_dir, const char *name)
{
	const struct asked_dir *dir = asked_dir;

	return has_entry(dir->view, dir->id, name, &(struct shown){});
}

/* Return true if a directory is in a work tree or below a build file, and is not in .git. */
static bool is_in_project(struct view *v, struct inode_id dir)
{
	for (struct inode_id below = {};;) {
		struct shown git;

		/* git relies on the mtime of its index. */
		if (has_entry(v, dir, REPO_DOT_GIT, &git))
			return !inode_equal(git.id, below);
		if (builddir_is_project(has_name, &(struct asked_dir){v, dir}))
			return true;
		below = dir;
		if (inode_equal(dir, INODE_ROOT) || !view_parent(v, below, &dir))
			return false;
	}
}

uint64_t node_mtimes_origin(struct view *v, struct inode_id inode)
{
	auto_inode row = {};
	auto_dir dir = {};

	if (!cells_inode(v, inode, &row))
		return UINT64_MAX;
	if (row.type == TYPE_FILE)
		return MAX(row.heads_count ? row.heads[0].o.t : 0, row.times_at.t);
	return cells_dir(v, inode, &dir) ? MAX(dir.touched_t, row.times_at.t) : UINT64_MAX;
}

enum err node_mtimes_opened(struct node *n, struct inode_id file)
{
	return n->config.is_private ? ERR_OK : last_open_set(n->kv, file, n->step.wall_ms);
}

/* Return when an inode was last opened, or 0.  A later time was noted while the clock was ahead. */
static int64_t opened_ms(struct node *n, struct inode_id inode, int64_t now_ms)
{
	const int64_t ms = last_open_get(n->kv, inode);

	return ms <= now_ms ? ms : 0;
}

/* Let a file show its arrival, if it is a source file. */
static enum err show_arrival(struct node *n, struct view *v, const struct shown *file,
			     int64_t arrival_ms)
{
	struct notes_times times = {.lacks_atime = true};
	const int64_t arrival_ns = facts_ns(arrival_ms + 1); /* after any write of that ms */
	struct view_attr attr;

	if (file->type != TYPE_FILE || !is_in_project(v, file->at))
		return ERR_OK;
	if (view_stat(v, file->id, &attr) || attr.mtime_ns >= arrival_ns)
		return ERR_OK;
	const uint64_t origin = node_mtimes_origin(v, file->id);
	const enum err e = notes_times(n->kv, file->id, &times);

	if (e && e != ERR_NOENT)
		return e;
	if (origin == UINT64_MAX) /* It is a conflict copy. */
		return ERR_OK;
	times.late_ns = times.arrival_ns = MAX(times.arrival_ns, arrival_ns);
	times.late_t = origin;
	return notes_set_times(n->kv, file->id, &times);
}

/* Treat the file that now has a name as the heir of one that was opened after a change. */
static enum err inherit(struct node *n, const struct place *at, int64_t changed_ms, int64_t now_ms)
{
	const int64_t opened = opened_ms(n, at->parent, now_ms);
	struct shown heir;

	if (opened <= changed_ms)
		return ERR_OK;
	if (view_lookup(n->view, at->parent, at->name, &heir) || heir.type != TYPE_FILE)
		return ERR_OK;
	/* A new file gets its contents after its name. */
	const enum err e =
		last_open_set(n->kv, heir.id, MAX(opened, opened_ms(n, heir.id, now_ms)));

	return e ? e : show_arrival(n, n->view, &heir, now_ms);
}

static enum err note_link(struct node *n, const struct record *r, int64_t now_ms)
{
	const int64_t opened = opened_ms(n, r->inode, now_ms);
	const struct place *old = &r->link.prev;
	struct view_attr attr;
	enum err e = ERR_OK;

	if (r->link.pinned) /* It only keeps the name that an entry already shows. */
		return ERR_OK;
	if (r->link.has_prev && opened > r->wall_ms && !view_stat(n->view, r->inode, &attr) &&
	    attr.type == TYPE_FILE) {
		e = last_open_set(n->kv, old->parent,
				  MAX(opened, opened_ms(n, old->parent, now_ms)));
		if (!e)
			e = inherit(n, old, r->wall_ms, now_ms);
	}
	return e || !r->link.has_place ? e : inherit(n, &r->link.place, r->wall_ms, now_ms);
}

static bool sets_mtime(const struct record *r)
{
	return r->kind == REC_CONTENT || (r->kind == REC_ATTR && r->attr.field == ATTR_TIMES);
}

enum err node_mtimes_applied(struct node *n, const struct record *r, int64_t arrival_ms)
{
	struct shown file;

	if (r->kind == REC_LINK)
		return note_link(n, r, arrival_ms);
	if (!sets_mtime(r) || opened_ms(n, r->inode, arrival_ms) <= r->wall_ms)
		return ERR_OK;
	if (node_mtimes_origin(n->view, r->inode) != r->t) /* A concurrent change has won. */
		return ERR_OK;
	return view_find(n->view, r->inode, &file) ? ERR_OK
						   : show_arrival(n, n->view, &file, arrival_ms);
}

enum err node_mtimes_compare(struct node *n, struct view *rebuilt, const struct shown *entry,
			     int64_t arrival_ms)
{
	struct view_attr was, is;
	struct shown old;

	if (view_lookup(n->view, entry->at, (struct bytes){entry->name, entry->name_len}, &old))
		return ERR_OK;
	if (view_stat(n->view, old.id, &was) || view_stat(rebuilt, entry->id, &is))
		return ERR_OK;
	if (dot_compare(was.version, is.version) == 0)
		return ERR_OK;
	if (opened_ms(n, old.id, arrival_ms) <= is.mtime_ns / 1000000)
		return ERR_OK;
	return show_arrival(n, rebuilt, entry, arrival_ms);
}
