// SPDX-License-Identifier: MIT
/*
 * node_ctimes.c - a change from another device gets the ctime of its arrival
 *
 * The tree has the authors' times.  An incremental backup would skip a change that was made before
 * its last run and arrived after it, so arrivals are noted locally.  A replay restores the notes
 * from J_DATE entries.  STORED(0.3.0): it skips that release's, as an upgrade must move no ctime.
 *
 * git shares its index between devices, and reads each file whose ctime differs from the one there.
 * A work tree therefore shows the authors' times, except where a late entry or a late edit
 * (node_mtimes.h) would go unnoticed.
 */
#include "replica/parts/accept/node_ctimes.h"
#include "replica/content/close_record.h"
#include "replica/content/closes.h"
#include "replica/parts/accept/node_mtimes.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/tree_state.h"
#include "replica/parts/time/node_clock.h"
#include "replica/special/repo.h"
#include "replica/tree/delayed.h"
#include "replica/tree/rows.h"
#include "replica/tree/times.h"
#include "replica/tree/view/facts.h"

#define COMPARED_MAX 64 /* inodes in one call */

/* late is the inode's row if it is a directory whose mtime has not followed its entries. */
static enum err note(struct node *n, struct inode_id inode, int64_t ms, const struct dir_row *late)
{
	struct notes_times t = {.lacks_atime = true};
	const enum err e = notes_times(n->kv, inode, &t);

	assert(ms > 0); /* 0 means that no arrival is noted */
	if (e && e != ERR_NOENT)
		return e;
	if (t.arrival_ns / 1000000 == ms) /* each change must move the ctime */
		t.arrival_ns++;
	else
		t.arrival_ns = facts_ns(ms);
	if (late) {
		t.late_ns = t.arrival_ns;
		t.late_t = late->touched_t;
	}
	return notes_set_times(n->kv, inode, &t);
}

/* Note that the record with timestamp t has changed an entry of a directory. */
static enum err note_entry(struct node *n, struct view *v, struct inode_id dir, int64_t ms,
			   uint64_t t)
{
	auto_parts parts = {0};
	auto_dir row = {0};

	if (!dirs_parts(v, dir, &parts) || !cells_dir(v, parts.at[0], &row))
		return ERR_OK;
	return note(n, row.id, ms, row.touched_t == t ? NULL : &row);
}

static int64_t arrival_ms(const struct tree_state *tree)
{
	if (!tree->step->replaying)
		return tree->step->wall_ms;
	return tree->dates.flags & NODE_DATE_CTIMES ? tree->dates.ms + NODE_DATE_REMOTE_MS : 0;
}

static bool changes_ctime(const struct record *r)
{
	return r->kind == REC_LINK || r->kind == REC_CONTENT || r->kind == REC_ATTR;
}

static bool is_arrival(struct tree_state *tree, const struct record *r)
{
	struct node *n = tree->node;

	if (tree != n->tree) /* a rebuild, which ends with node_ctimes_compare() */
		return false;
	if (arrival_ms(tree) <= 0) /* the time is unknown */
		return false;
	if (!changes_ctime(r))
		return false;
	if (node_clock_preceded(tree, r->in)) /* it is older than this device's membership */
		return false;
	return !log_is_own(n->log, r->in.inc, &n->config.device.pub);
}

/* "changes" lists a change by its arrival too.  A replay knows only the second of that. */
static enum err note_delay(struct tree_state *tree, const struct record *r)
{
	const int64_t ms = tree->step->replaying ? tree->dates.ms : tree->step->wall_ms;

	if (r->kind == REC_ATTR) /* It has no history. */
		return ERR_OK;
	return delayed_note(tree->node->kv, (struct stamp){r->t, r->dot.inc},
			    times_of_record(tree->view, r), ms);
}

void node_ctimes_applied(void *tree_state, const struct record *r)
{
	struct tree_state *tree = tree_state;
	const int64_t ms = arrival_ms(tree);
	struct node *n = tree->node;
	struct view *v = tree->view;

	if (!is_arrival(tree, r))
		return;
	if (close_record_is(r)) { /* Closing a file does not change its ctime. */
		closes_arrived(n->content, tree->step, r->inode);
		return;
	}
	rows_fail(v, note_delay(tree, r));
	rows_fail(v, note(n, r->inode, ms, NULL));
	for (uint32_t k = 0; k < v->touched.count; k++) {
		const struct spot *s = &v->touched.at[k];

		if (r->kind == REC_LINK ||
		    stands_contested(v, s->parent, (struct bytes){s->name, s->name_len}))
			rows_fail(v, note_entry(n, v, s->parent, ms, r->t));
	}
	if (!v->bad)
		rows_fail(v, node_mtimes_applied(n, r, ms));
}

static bool is_unchanged(const struct view_attr *was, const struct view_attr *is)
{
	return was->ctime_ns == is->ctime_ns && dot_compare(was->version, is->version) == 0;
}

/* Note a new entry of a directory, unless the rebuild changes its mtime anyway. */
static enum err note_new_entry(struct node *n, struct view *rebuilt, struct inode_id dir,
			       int64_t ms)
{
	struct view_attr was, is;

	if (view_stat(n->view, dir, &was)) /* the directory is new too */
		return ERR_OK;
	if (view_stat(rebuilt, dir, &is) || was.mtime_ns != is.mtime_ns)
		return ERR_OK;
	return note_entry(n, rebuilt, dir, ms, 0);
}

static enum err compare(struct node *n, struct view *rebuilt, struct inode_id inode)
{
	const int64_t ms = node_clock_wall_ms(n);
	struct view_attr was, is;
	struct shown entry;

	if (view_stat(rebuilt, inode, &is))
		return ERR_OK;
	const bool is_new = view_stat(n->view, inode, &was) != ERR_OK;

	if (!is_new && is_unchanged(&was, &is))
		return ERR_OK;
	if (view_find(rebuilt, inode, &entry)) /* it has no name */
		return ERR_OK;
	enum err e = note(n, inode, ms, NULL);

	if (!e)
		e = node_mtimes_compare(n, rebuilt, &entry, ms);
	if (e || !is_new)
		return e;
	return note_new_entry(n, rebuilt, entry.at, ms);
}

enum err node_ctimes_compare(struct node *n, struct view *rebuilt, struct inode_id *cursor)
{
	assert(rebuilt != n->view);
	if (!n->now) /* the replica is starting */
		return ERR_OK;
	if (node_clock_wall_ms(n) <= 0) /* the time is unknown */
		return ERR_OK;
	if (view_inodes(n->view) == 1) /* no program has seen a file of the live tree */
		return ERR_OK;
	for (int k = 0; k < COMPARED_MAX; k++) {
		enum err e = holding_next(rebuilt, cursor);

		if (!e)
			e = compare(n, rebuilt, *cursor);
		if (e)
			return e == ERR_NOENT ? ERR_OK : e;
	}
	return ERR_AGAIN;
}

/* Return true if the nearest .git is in or above a directory, but does not contain it. */
static bool is_work_directory(struct view *v, struct inode_id dir)
{
	struct inode_id below = {0, 0};
	struct shown git;

	while (view_lookup(v, dir, bytes_text(REPO_DOT_GIT), &git)) {
		below = dir;
		if (inode_equal(dir, INODE_ROOT) || !view_parent(v, below, &dir))
			return false;
	}
	return !inode_equal(git.id, below);
}

static bool is_in_work_tree(struct node *n, struct inode_id inode)
{
	struct notes_work_tree *last = &n->notes->work_tree;
	const bool is_valid = last->changes == n->view->changes;
	struct shown s;

	if (is_valid && inode_equal(last->inode, inode))
		return last->is_inside;
	if (view_find(n->view, inode, &s))
		return false;
	const struct inode_id dir = s.type == TYPE_DIR ? s.id : s.at;
	const bool is_cached = is_valid && inode_equal(last->dir, dir);
	const bool is_inside = is_cached ? last->is_inside : is_work_directory(n->view, dir);

	*last = (struct notes_work_tree){inode, dir, n->view->changes, is_inside};
	return is_inside;
}

enum err node_ctimes_touch(struct node *n, struct inode_id dir, int64_t ns)
{
	struct notes_times t = {.lacks_atime = true};
	const enum err e = notes_times(n->kv, dir, &t);

	if (e && e != ERR_NOENT)
		return e;
	t.arrival_ns = MAX(t.arrival_ns, ns);
	t.late_ns = ns;
	t.late_t = node_mtimes_origin(n->view, dir);
	return t.late_t == UINT64_MAX ? ERR_NOENT : notes_set_times(n->kv, dir, &t);
}

void node_ctimes_select(struct node *n, struct inode_id inode, struct notes_times *t)
{
	struct notes_times original;
	struct inode_id file;
	struct dot version;

	if (reg_copy(n->view, inode, &file, &version) && !notes_times(n->kv, file, &original))
		t->arrival_ns = original.arrival_ns;
	/* An arrival in the future was noted while the clock was ahead. */
	if (t->arrival_ns / 1000000 > node_clock_wall_ms(n) + NODE_DATE_REMOTE_MS)
		t->arrival_ns = t->late_ns = 0;
	if (t->arrival_ns && is_in_work_tree(n, inode))
		t->arrival_ns = t->late_ns;
	if (t->late_ns && node_mtimes_origin(n->view, inode) != t->late_t)
		t->late_ns = 0;
}

int64_t node_ctimes_hidden(struct node *n, struct inode_id inode)
{
	struct notes_times t;

	return notes_times(n->kv, inode, &t) || !is_in_work_tree(n, inode) ? 0 : t.arrival_ns;
}
