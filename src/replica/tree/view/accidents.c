// SPDX-License-Identifier: MIT
/*
 * accidents.c - see accidents.h
 *
 * An accident grows while its window is over the limit.  So that it cannot swallow a second one,
 * the entries since the last pause are also counted by themselves, as a *burst*.  A burst that
 * reaches the limit becomes an accident of its own.
 *
 * I1  the window is within that of alerts.c, so its entries exist
 * I2  the accidents of a device do not overlap, and alerts_sweep() keeps their entries
 */
#include "replica/tree/view/accidents.h"
#include "replica/tree/history/history_purge.h"
#include "replica/tree/rows.h"
#include "replica/tree/view/harm.h"
#include "replica/tree/view/trash.h"

#define YOUNG_MS (UINT64_C(3600) * 1000)
#define NS_PER_MS 1000000
#define PAUSE_MS 2000 /* starts a burst in another directory */
#define LONG_PAUSE_MS 60000 /* starts one anywhere */
#define LEAD_ROWS 20000 /* are searched for the start of an accident */
#define FOLDER_ROWS 20000 /* a larger folder is measured by its number of names */
#define TRASHED_ROWS 100000 /* are counted in one trashed directory */

/* ---- which files count ---- */

struct moment {
	const struct alert_author *author;
	int64_t now_ms;
};

static bool is_dated_before_creation(const struct inode_row *i)
{
	if (i->times_at.t && i->mtime_ns / NS_PER_MS < i->made_ms)
		return true;
	return i->heads_count && i->heads[0].mtime_ns / NS_PER_MS < i->made_ms;
}

static bool is_internal(const struct place *at)
{
	return bytes_prefix(at->name, bytes_text(NAME_UNNAMED_PREFIX));
}

/* Return true if a file was created with O_TMPFILE, and then linked to a name that was free.  Its
 * first name is internal and is removed at once, so that row may have been forgotten. */
static bool was_linked_in(struct view *v, const struct inode_row *i)
{
	struct walk names = cells_links(i->id);
	auto_link link = {0};

	while (cells_links_next(v, &names, &link) && link.count) {
		const struct link_head *h = &link.heads[0];
		const bool has_internal_name = (h->has_place && is_internal(&h->place)) ||
					       (h->has_prev && is_internal(&h->prev));

		if (link.n.t < i->born.t) /* it has replaced another file */
			return false;
		if (link.n.t > i->born.t) /* with an internal name, it is about to replace one */
			return !has_internal_name;
		if (h->has_place || !has_internal_name) /* it was created with a name */
			return false;
	}
	return false;
}

/*
 * Adoption writes a file without a name, and gives it the date of its original.  tar, unzip, cp and
 * rsync keep dates too, but create names.  Editors that use O_TMPFILE set no date.
 *
 * An ignored file that becomes a new shared one is copied in the same way, and counts too.
 */
bool accidents_is_adopted(struct view *v, const struct inode_row *i)
{
	return i->type == TYPE_FILE && is_dated_before_creation(i) && was_linked_in(v, i);
}

/* Return true if a file has probably just been unpacked or built, so that it can be made again. */
static bool is_fresh(struct view *v, const struct inode_row *i, int64_t now_ms)
{
	const bool is_young = author_clock_within(i->made_ms, now_ms, YOUNG_MS);
	const bool is_ahead = author_clock_within(now_ms, i->made_ms, YOUNG_MS); /* a wrong clock */

	return (is_young || is_ahead) && !accidents_is_adopted(v, i);
}

/* Return true if a file is not fresh, and is not in the author's window yet. */
static bool counts_inode(struct view *v, const struct moment *c, const struct inode_row *i)
{
	struct alert_latest latest;

	if (is_fresh(v, i, c->now_ms))
		return false;
	if (!alert_rows_latest(v, &c->author->device, i->id, &latest))
		return true;
	const bool is_in_window = latest.counted && latest.position >= c->author->first;

	return !is_in_window;
}

static bool counts(struct view *v, const void *moment, struct inode_id file)
{
	auto_inode i = {0};

	return cells_inode(v, file, &i) && counts_inode(v, moment, &i);
}

static bool is_share(uint64_t files, uint64_t total)
{
	return files >= ACCIDENTS_MIN_FILES && files * 100 >= total * ACCIDENTS_PERCENT;
}

/* Count the folder only so far that the result also serves for twice as many files. */
static uint64_t count_folder(struct view *v, struct harm_census *c, uint64_t files)
{
	return harm_count_below(v, c, INODE_ROOT, 2 * files * 100 / ACCIDENTS_PERCENT);
}

bool accidents_is_large(struct view *v, uint64_t files, uint64_t gone)
{
	struct harm_census census = {.rows = FOLDER_ROWS};

	if (files >= ACCIDENTS_MANY_FILES)
		return true;
	return is_share(files, gone + count_folder(v, &census, files));
}

bool accidents_is_trashing(struct view *v, const struct record *r, struct inode_id from)
{
	assert(r->kind == REC_LINK);
	if (!r->link.has_place) /* a removal */
		return false;
	if (inode_equal(r->link.place.parent, from)) /* a rename within a directory */
		return false;
	if (trash_locate(v, r->link.place.parent, NULL) == TRASH_OUTSIDE)
		return false;
	return trash_locate(v, from, NULL) == TRASH_OUTSIDE;
}

/* Return true for a record that this device is writing, and that is in no bundle yet. */
static bool is_local(const struct record *r)
{
	return r->in.seq == 0;
}

static bool precedes_joining(struct view *v, const struct record *r)
{
	if (is_local(r) || !v->hooks.preceded)
		return false;
	return v->hooks.preceded(v->hooks.arg, r->in);
}

static bool has_weight(struct view *v, const struct moment *now, const struct record *r,
		       const struct inode_row *i, const struct alert_entry *e)
{
	const bool is_dir = e->type == TYPE_DIR;
	const bool is_move = e->kind == ALERT_MOVED;

	if (e->harm != HARM_FILE)
		return false;
	if (is_dir && !is_move) /* a removed directory was empty */
		return false;
	if (!is_dir && !counts_inode(v, now, i))
		return false;
	if (is_move && !accidents_is_trashing(v, r, e->place.parent))
		return false;
	/* A file in the trash was counted on its way there. */
	if (!is_move && trash_locate(v, e->place.parent, NULL) != TRASH_OUTSIDE)
		return false;
	return !precedes_joining(v, r);
}

void accidents_weigh(struct view *v, const struct alert_author *a, const struct record *r,
		     const struct inode_row *i, struct alert_entry *e)
{
	const struct moment now = {a, r->wall_ms};
	struct harm_census c = {counts, &now, TRASHED_ROWS, r->wall_ms};

	assert(!e->weight && !e->deletes);
	if (!has_weight(v, &now, r, i, e))
		return;
	e->weight = e->type == TYPE_DIR ? harm_count_below(v, &c, e->inode, UINT64_MAX) : 1;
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
	while (w.files && alert_rows_entry(v, &a->device, w.first, &e)) {
		const bool is_before_start = e.position < a->first;
		const bool is_too_old = a->clock.elapsed_ms - e.elapsed_ms > window_ms;

		if (!is_before_start && !is_too_old)
			break;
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

	if (!w.deleted || !alert_rows_entry(v, d, w.last, &e))
		return;
	if (e.kind != ALERT_REMOVED || name_id_compare(e.name_id, name) != 0)
		return;
	if (!e.deletes) /* it already counts as a rewrite */
		return;
	e.deletes = false;
	w.deleted--;
	alert_rows_put_entry(v, d, &e, true);
	alert_rows_put_window(v, d, w);
	w = alert_rows_burst(v, d);
	if (w.deleted) {
		w.deleted--;
		alert_rows_put_burst(v, d, w);
	}
}

static bool is_over_limit(const struct alert_window *w)
{
	return is_share(w->files, w->total) || w->deleted >= ACCIDENTS_MANY_FILES;
}

static void add_to_window(struct alert_window *w, const struct alert_entry *e)
{
	assert(e->weight); /* so only an empty window has no files */
	if (!w->files)
		w->first = e->position;
	w->last = e->position;
	w->files += e->weight;
	w->deleted += e->deletes ? e->weight : 0;
}

/* Count the folder again if a window may have reached its share. */
static void update_total(struct view *v, const struct alert_author *a, const struct record *r,
			 struct alert_window *w)
{
	const struct moment now = {a, r->wall_ms};
	struct harm_census census = {counts, &now, FOLDER_ROWS, r->wall_ms};

	if (!is_share(w->files, w->total))
		return;
	w->total = w->files + count_folder(v, &census, w->files);
	if (!census.rows) /* the folder is too large to count */
		w->total = MAX(w->total, a->names);
}

/* ---- where an accident begins and ends ---- */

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

static bool is_plain_removal(const struct alert_entry *e)
{
	return e->kind == ALERT_REMOVED && e->harm != HARM_INTENDED;
}

bool accidents_has_left_gap(struct view *v, const struct alert_entry *e)
{
	const struct walk name =
		cells_places(e->place.parent, (struct bytes){e->place.name, e->place.name_len});

	return is_plain_removal(e) && !rows_any(v, &name.prefix);
}

/* Begin an accident with a window.  "rm -r" may first have removed entries without a weight, such
 * as .git.  They must come back too, so the accident includes those at or after earliest. */
static struct alert_change begin_accident(struct view *v, const struct device_id *d,
					  const struct alert_window *w, uint64_t earliest)
{
	struct alert_entry e;

	if (!alert_rows_entry(v, d, w->first, &e))
		return (struct alert_change){.first = w->first};
	const struct alert_change plain = {.first = w->first, .first_ms = e.wall_ms};
	struct alert_change c = plain;
	uint64_t at = MAX(e.run, earliest);

	for (uint32_t k = 0;
	     k < LEAD_ROWS && alert_rows_entry(v, d, at, &e) && e.position < w->first; k++) {
		if (!accidents_has_left_gap(v, &e))
			c = plain;
		else if (c.first == plain.first)
			c = (struct alert_change){.first = e.position, .first_ms = e.wall_ms};
		at = e.position + 1;
	}
	return c;
}

static void set_last(struct alert_change *c, const struct alert_entry *e)
{
	c->last = e->position;
	c->last_dot = e->dot;
	c->last_in = e->in;
}

void accidents_extend(struct view *v, const struct device_id *d, const struct alert_entry *e,
		      uint64_t previous)
{
	struct alert_change c;

	assert(!e->weight);
	if (!is_plain_removal(e))
		return;
	if (e->run == e->position) /* another program has begun */
		return;
	if (!alert_rows_accident(v, d, UINT64_MAX, &c))
		return;
	if (c.last != previous) /* other work came in between */
		return;
	set_last(&c, e);
	alert_rows_put_accident(v, d, &c);
}

/* Return true if an entry starts a burst.  before is the previous entry that has a weight. */
static bool starts_burst(const struct alert_entry *before, const struct alert_entry *e)
{
	const bool is_same_dir =
		e->type != TYPE_DIR && inode_equal(before->place.parent, e->place.parent);

	if (e->run == before->run) /* the same program goes on */
		return false;
	return e->elapsed_ms - before->elapsed_ms >= (is_same_dir ? LONG_PAUSE_MS : PAUSE_MS);
}

/* Add an entry to the burst, if there is one.  Returns true if that is over the limit, and has
 * replaced the window *w. */
static bool follow_burst(struct view *v, const struct alert_author *a, const struct record *r,
			 const struct alert_entry *e, struct alert_window *w)
{
	struct alert_window burst = alert_rows_burst(v, &a->device);
	const bool has_burst = burst.last == w->last && burst.first > w->first;
	struct alert_entry before;

	if (alert_rows_entry(v, &a->device, w->last, &before) && starts_burst(&before, e))
		burst = (struct alert_window){0};
	else if (!has_burst)
		return false;
	add_to_window(&burst, e);
	update_total(v, a, r, &burst);
	alert_rows_put_burst(v, &a->device, burst);
	if (!is_over_limit(&burst))
		return false;
	*w = burst;
	return true;
}

bool accidents_add(struct view *v, const struct alert_author *a, const struct record *r,
		   const struct alert_entry *e)
{
	struct alert_window w = alert_rows_window(v, &a->device);
	struct alert_change c = {0};
	const bool has_accident = alert_rows_accident(v, &a->device, UINT64_MAX, &c);
	const bool overlaps_window = w.files && c.last >= w.first;
	const bool goes_on = has_accident && overlaps_window;
	const bool splits = goes_on && follow_burst(v, a, r, e, &w);
	const bool is_new = splits || !goes_on;

	if (!splits) {
		const bool has_reached_share = goes_on && c.raised;

		add_to_window(&w, e);
		if (!has_reached_share || !w.total)
			update_total(v, a, r, &w);
	}
	assert(w.last == e->position);
	alert_rows_put_window(v, &a->device, w);
	if (!is_over_limit(&w))
		return false;
	if (is_new) {
		struct alert_change earlier = c;

		c = begin_accident(v, &a->device, &w,
				   MAX(a->first, (splits ? c.first : c.last) + 1));
		c.files = w.files - e->weight;
		if (earlier.last >= c.first) { /* I2 */
			earlier.last = c.first - 1;
			put_rest(v, &a->device, earlier);
		}
	}
	const bool raises = !c.raised && is_share(w.files, w.total);
	const int64_t local_ms = v->alert_rules->local_ms(v->alert_rules->arg, &a->device, r);

	c.raised |= raises;
	c.files += e->weight;
	c.last_ms = MAX(e->wall_ms, local_ms);
	c.arrived_ms = local_ms ? local_ms : e->wall_ms;
	set_last(&c, e);
	alert_rows_put_accident(v, &a->device, &c);
	return is_new || raises;
}

/* ---- decisions and rebuilds ---- */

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
		if (!to->alert_rules->is_in_base(to->alert_rules->arg, e.dot))
			continue; /* the rebuild has judged its record again */
		if (purge_list_find(purged, e.inode, &unused))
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

	assert(from != to);
	from->bad = to->bad = ERR_OK;
	const struct purge_state purge = history_purge_state(from, &buffer);

	if (!to->alert_rules)
		return from->bad;
	if (purge.has_missed) /* any entry could name a purged file */
		return from->bad;
	for (bool more = alert_rows_next_author(from, NULL, &a); more;) {
		const struct device_id d = a.device;

		for (uint64_t at = UINT64_MAX; alert_rows_accident(from, &d, at, &c);
		     at = c.first - 1)
			if (c.last_ms >= cutoff_ms)
				carry(from, to, &d, &c, purge.list);
		more = alert_rows_next_author(from, &d, &a);
	}
	return from->bad ? from->bad : to->bad;
}
