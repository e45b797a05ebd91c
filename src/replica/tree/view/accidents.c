// SPDX-License-Identifier: MIT
/*
 * accidents.c - see accidents.h
 *
 * I1  the window is within that of alerts.c, so its entries exist
 * I2  the accidents of a device do not overlap, and alerts_sweep() keeps their entries
 */
#include "replica/tree/view/accidents.h"
#include "replica/tree/history/history_purge.h"
#include "replica/tree/rows.h"
#include "replica/tree/view/trash.h"

#define YOUNG_MS (UINT64_C(3600) * 1000)
#define FOLDER_ROWS 20000 /* a larger folder is measured by its number of names */
#define TRASHED_ROWS 100000 /* are counted in one trashed directory */
#define LOCAL_ROWS 2000 /* replaces both while a program waits; the author shows no accident */

/* ---- which files count ---- */

static bool has_dir(struct view *v, struct inode_id dir, const char *name)
{
	const struct walk w = dirs_children(dir, bytes_text(name));

	return rows_any(v, &w.prefix);
}

/* Unlike gitdir.h, this also knows a git directory that is half removed. */
static bool is_git(struct view *v, struct inode_id dir)
{
	const size_t len = strlen(".git");
	auto_dir d = {0};

	if (!cells_dir(v, dir, &d))
		return false;
	const struct bytes name = dirs_effective(&d)->name;

	return (name.len >= len && !memcmp(name.at + name.len - len, ".git", len)) ||
	       (has_dir(v, dir, "objects") && has_dir(v, dir, "refs"));
}

static bool is_in_git(struct view *v, struct inode_id dir)
{
	for (struct inode_id parent; dirs_parent(v, dir, &parent); dir = parent)
		if (is_git(v, dir))
			return true;
	return false;
}

struct census {
	const struct alert_author *author; /* NULL: files of any age count */
	int64_t now_ms;
	uint32_t rows; /* that may still be read */
};

/* Return true if a file is old enough, and is not in the author's window yet. */
static bool counts(struct view *v, const struct census *c, struct inode_id file)
{
	struct alert_latest latest;
	auto_inode i = {0};

	if (!c->author)
		return true;
	if (!cells_inode(v, file, &i) || author_clock_within(i.made_ms, c->now_ms, YOUNG_MS) ||
	    author_clock_within(c->now_ms, i.made_ms, YOUNG_MS))
		return false;
	return !alert_rows_latest(v, &c->author->device, file, &latest) || !latest.counted ||
	       latest.position < c->author->first;
}

static uint64_t count_below(struct view *v, struct census *c, struct inode_id dir, uint64_t max)
{
	struct trash_walk w;
	struct place_row p;
	uint64_t files = 0;

	for (trash_walk_begin(&w, dir); files < max && c->rows && trash_walk_next(v, &w, &p);
	     c->rows--)
		if (p.type != TYPE_DIR)
			files += counts(v, c, p.i);
		else if (!is_git(v, p.i) &&
			 !(inode_equal(w.dir, INODE_ROOT) && trash_locate(v, p.i, NULL)))
			trash_walk_enter(&w, p.i);
	return files;
}

static bool is_share(uint64_t files, uint64_t total)
{
	return files >= ACCIDENTS_MIN_FILES && files * 100 >= total * ACCIDENTS_PERCENT;
}

/* Count the folder only so far that the result also serves for twice as many files. */
static uint64_t count_folder(struct view *v, struct census *c, uint64_t files)
{
	return count_below(v, c, INODE_ROOT, 2 * files * 100 / ACCIDENTS_PERCENT);
}

bool accidents_is_large(struct view *v, uint64_t files, uint64_t gone)
{
	return files >= ACCIDENTS_MANY_FILES ||
	       is_share(files,
			gone + count_folder(v, &(struct census){.rows = FOLDER_ROWS}, files));
}

bool accidents_is_trashing(struct view *v, const struct record *r, struct inode_id from)
{
	return r->link.has_place && !inode_equal(r->link.place.parent, from) &&
	       trash_locate(v, r->link.place.parent, NULL) && !trash_locate(v, from, NULL);
}

void accidents_weigh(struct view *v, const struct alert_author *a, const struct record *r,
		     struct alert_entry *e)
{
	struct census c = {a, r->wall_ms, r->in.seq ? TRASHED_ROWS : LOCAL_ROWS};
	const struct inode_id dir = e->place.parent;
	const bool moves = e->kind == ALERT_MOVED;

	if (e->type == TYPE_DIR ? !moves || is_git(v, e->inode) : !counts(v, &c, e->inode))
		return;
	if ((moves ? !accidents_is_trashing(v, r, dir)
		   : trash_locate(v, dir, NULL) != TRASH_OUTSIDE) ||
	    is_in_git(v, dir) ||
	    (r->in.seq && v->hooks.preceded && v->hooks.preceded(v->hooks.arg, r->in)))
		return;
	e->weight = e->type == TYPE_DIR ? count_below(v, &c, e->inode, UINT64_MAX) : 1;
	e->deletes = e->kind != ALERT_REWRITTEN;
}

/* ---- the window ---- */

void accidents_shrink_window(struct view *v, const struct alert_author *a, uint64_t window_ms)
{
	struct alert_window w = alert_rows_window(v, &a->device);
	const uint64_t first = w.first;
	struct alert_entry e;

	if (w.files && w.last < a->first)
		w = (struct alert_window){0};
	while (w.files && alert_rows_entry(v, &a->device, w.first, &e) &&
	       (e.position < a->first || a->clock.elapsed_ms - e.elapsed_ms > window_ms)) {
		w.first = e.position + 1;
		w.files -= MIN(w.files, e.weight);
		w.deleted -= e.deletes ? MIN(w.deleted, e.weight) : 0;
	}
	if (w.files < ACCIDENTS_MIN_FILES)
		w.total = 0;
	if (w.first != first)
		alert_rows_put_window(v, &a->device, w);
}

void accidents_note_replaced(struct view *v, const struct device_id *d, struct name_id name)
{
	struct alert_window w = alert_rows_window(v, d);
	struct alert_entry e;

	if (!w.deleted || !alert_rows_entry(v, d, w.last, &e) || e.kind != ALERT_REMOVED ||
	    !e.deletes || name_id_compare(e.name_id, name) != 0)
		return;
	e.deletes = false;
	w.deleted--;
	alert_rows_put_entry(v, d, &e, true);
	alert_rows_put_window(v, d, w);
}

bool accidents_add(struct view *v, const struct alert_author *a, const struct record *r,
		   const struct alert_entry *e)
{
	struct census census = {a, r->wall_ms, r->in.seq ? FOLDER_ROWS : LOCAL_ROWS};
	struct alert_window w = alert_rows_window(v, &a->device);
	struct alert_entry first;
	struct alert_change c;

	w.first = w.files ? w.first : e->position;
	const bool is_new = !alert_rows_accident(v, &a->device, UINT64_MAX, &c) || c.last < w.first;

	if (is_new)
		c = (struct alert_change){.first = w.first, .files = w.files};
	w.last = e->position;
	w.files += e->weight;
	w.deleted += e->deletes ? e->weight : 0;
	if (is_share(w.files, w.total) && !(c.raised && w.total)) {
		w.total = w.files + count_folder(v, &census, w.files);
		w.total = census.rows ? w.total : MAX(w.total, a->names);
	}
	alert_rows_put_window(v, &a->device, w);
	if (!is_share(w.files, w.total) && w.deleted < ACCIDENTS_MANY_FILES)
		return false;
	const bool raises = !c.raised && is_share(w.files, w.total);
	const int64_t local_ms = v->alert_rules->local_ms(v->alert_rules->arg, &a->device, r);

	if (is_new && alert_rows_entry(v, &a->device, w.first, &first))
		c.first_ms = first.wall_ms;
	c.raised |= raises;
	c.files += e->weight;
	c.last = e->position;
	c.last_ms = MAX(e->wall_ms, local_ms);
	c.last_dot = e->dot;
	c.last_in = e->in;
	alert_rows_put_accident(v, &a->device, &c);
	return is_new || raises;
}

/* ---- decisions and rebuilds ---- */

/* Count an accident again that may have lost entries, and write it unless little is left. */
static void put_rest(struct view *v, const struct device_id *d, struct alert_change c)
{
	struct alert_entry e;

	c.files = 0;
	for (uint64_t at = c.first; alert_rows_entry(v, d, at, &e) && e.position <= c.last;
	     at = e.position + 1)
		c.files += e.weight;
	if (c.files >= (c.raised ? ACCIDENTS_MIN_FILES : ACCIDENTS_MANY_FILES))
		alert_rows_put_accident(v, d, &c);
}

void accidents_end(struct view *v, struct alert_author *a, uint64_t first, uint64_t last)
{
	struct alert_change c;

	while (alert_rows_accident(v, &a->device, last, &c) && c.last >= first) {
		a->swept = MIN(a->swept, c.first);
		alert_rows_put_accident(v, &a->device, &(struct alert_change){.first = c.first});
		c.first = last + 1; /* the decider had not seen the rest */
		if (last < c.last)
			put_rest(v, &a->device, c);
	}
}

/* Copy an entry.  If its inode has a later one, that must remain the latest. */
static void carry_entry(struct view *to, const struct device_id *d, struct alert_entry e)
{
	struct alert_latest latest;

	(void)alert_rows_latest(to, d, e.inode, &latest);
	alert_rows_put_entry(to, d, &e, e.weight || latest.counted);
	if (latest.position > e.position && alert_rows_entry(to, d, latest.position, &e))
		alert_rows_put_entry(to, d, &e, latest.counted);
	rows_flush(to);
}

static void carry(struct view *from, struct view *to, const struct device_id *d,
		  const struct alert_change *c, struct bytes purged)
{
	struct purge_entry unused;
	struct alert_author a;
	struct alert_entry e;
	uint64_t last = 0;

	for (uint64_t at = c->first; alert_rows_entry(from, d, at, &e) && e.position <= c->last;
	     at = e.position + 1) {
		if (!to->alert_rules->is_in_base(to->alert_rules->arg, e.dot) ||
		    purge_list_find(purged, e.inode, &unused))
			continue;
		carry_entry(to, d, e);
		last = e.position;
	}
	if (!last)
		return;
	(void)alert_rows_author(to, d, &a);
	a.last = MAX(a.last, last);
	a.first = a.growing ? a.first : MAX(a.first, last + 1);
	accidents_end(to, &a, c->first, c->last); /* I2 */
	put_rest(to, d, *c);
	alert_rows_put_author(to, &a);
	rows_flush(to);
}

enum err accidents_carry(struct view *from, struct view *to, int64_t cutoff_ms)
{
	auto_wr buffer = {0};
	struct alert_author a;
	struct alert_change c;

	from->bad = to->bad = ERR_OK;
	const struct purge_state purge = history_purge_state(from, &buffer);
	bool more = to->alert_rules && !purge.has_missed && alert_rows_next_author(from, NULL, &a);

	while (more) {
		const struct device_id d = a.device;

		for (uint64_t at = UINT64_MAX; alert_rows_accident(from, &d, at, &c);
		     at = c.first - 1)
			if (c.last_ms >= cutoff_ms)
				carry(from, to, &d, &c, purge.list);
		more = alert_rows_next_author(from, &d, &a);
	}
	return from->bad ? from->bad : to->bad;
}
