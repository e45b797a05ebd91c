// SPDX-License-Identifier: MIT
/*
 * alerts.c - find mass changes and apply the decisions about them: see alerts.h
 *
 * All state is in rows, which are written in the write set of the record.  A record that is
 * refused, or a bundle that is rolled back, therefore leaves no trace here.
 *
 * I1  author.files is the number of inodes whose latest entry is counted and not before
 *     author.first
 * I2  if author.growing, the newest change starts at author.first and ends at author.last
 * I3  author.harmless is the number of those inodes of I1 whose latest entry is harmless
 */
#include "replica/tree/view/alerts.h"
#include "codec/hlc.h"
#include "codec/manifest.h"
#include "replica/tree/rows.h"
#include "replica/tree/view/accidents.h"
#include "replica/tree/view/facts.h"
#include "replica/tree/view/harm.h"

#define POSITION_MAX (UINT64_MAX - (UINT64_C(1) << 48)) /* leaves room to count on */
#define RUN_PAUSE_MS 1000 /* ends a run */
#define SHORT_PAUSE_MS 100
#define WRITE_BYTES_PER_MS 10000 /* the time to write a version at this speed is no pause */
#define TEMPORARY_MS 2000 /* a file that lives no longer is never restored */
#define RESTORE_DAY_MS (UINT64_C(86400) * 1000)
#define DECIDED_MAX 8 /* changes that are remembered for each device */
#define REJECTED_MAX 64 /* changes that one rejection can cover */
#define SWEEP_ROWS 256

void alerts_enable(struct view *v, const struct alert_rules *rules)
{
	v->alert_rules = rules;
}

static bool device_of(struct view *v, uint64_t life, struct device_id *ret)
{
	return v->alert_rules->device(v->alert_rules->arg, life, ret);
}

static bool is_by(struct view *v, uint64_t life, const struct device_id *d)
{
	struct device_id found;

	return device_of(v, life, &found) && device_equal(&found, d);
}

/* Return true if a stamp lies among the records with which a device undid a change. */
static bool was_restoring(const struct alert_author *a, uint64_t t)
{
	return t >= a->restore_first && t <= a->restore_last;
}

/*
 * A file that was adopted or brought back is not young, although its inode is new.
 *
 * A clock that was set back could make an old file look young.  A writer id ends when its clock
 * jumps, so an age across writer ids counts only if the local clock confirms it.
 */
static bool is_young(struct view *v, const struct alert_author *a, const struct record *r,
		     const struct inode_row *i)
{
	const struct alert_rules *rules = v->alert_rules;
	const struct device_id *author = &a->device;

	if (!author_clock_within(i->made_ms, r->wall_ms, ALERTS_YOUNG_MS) ||
	    was_restoring(a, i->born.t))
		return false;
	if (accidents_is_adopted(v, i))
		return false;
	if (i->born.inc == r->dot.inc)
		return true;
	if (!is_by(v, i->born.inc, author))
		return false;
	const int64_t local_ms = rules->local_ms(rules->arg, author, r);

	return author_clock_within(r->wall_ms, local_ms, ALERTS_YOUNG_MS) ||
	       author_clock_within(local_ms, r->wall_ms, ALERTS_YOUNG_MS);
}

bool alerts_is_young(struct view *v, const struct device_id *author, const struct record *r)
{
	auto_inode i = {0};
	struct alert_author a;

	v->bad = ERR_OK;
	if (!v->alert_rules || !cells_inode(v, r->inode, &i))
		return false;
	(void)alert_rows_author(v, author, &a);
	return is_young(v, &a, r, &i);
}

/* ---- records that undo a change ---- */

static bool is_base(const struct record *r, struct dot dot)
{
	for (uint32_t k = 0; k < r->content.bases_count; k++)
		if (dot_compare(r->content.bases[k], dot) == 0)
			return true;
	return false;
}

static bool is_made_in(struct view *v, const struct device_id *author, const struct alert_change *c,
		       const struct inode_row *i)
{
	/* A file that is renamed over another is created before the first entry. */
	const bool began =
		i->born.t >= c->first || author_clock_within(i->made_ms, c->first_ms, TEMPORARY_MS);
	const bool ended = i->born.t > c->last &&
			   !author_clock_within(c->last_ms, i->made_ms, ALERTS_YOUNG_MS);

	return began && !ended && is_by(v, i->born.inc, author);
}

bool alerts_is_made_in(struct view *v, const struct device_id *author, const struct alert_change *c,
		       struct inode_id inode)
{
	auto_inode i = {0};

	return cells_inode(v, inode, &i) && is_made_in(v, author, c, &i);
}

static bool is_restored(struct view *v, const struct device_id *d, uint64_t t)
{
	struct alert_author a;

	return alert_rows_author(v, d, &a) && was_restoring(&a, t);
}

bool alerts_is_restored(struct view *v, const struct origin *version)
{
	struct device_id d;

	return device_of(v, version->dot.inc, &d) && is_restored(v, &d, version->t);
}

/*
 * Return true if a record may belong to a change that began at the timestamp from, although no row
 * says so.  A checkpoint has no entries, and its cut may lie between a change and the rejection.
 */
static bool may_be_truncated(struct view *v, uint64_t from, struct dot dot, uint64_t t)
{
	return t >= from && v->alert_rules->is_in_base(v->alert_rules->arg, dot);
}

static bool may_remove(struct view *v, const struct inode_row *i, uint64_t from)
{
	struct alert_change c;
	struct device_id d;

	if (may_be_truncated(v, from, (struct dot){i->id.inc, i->id.op}, i->born.t))
		return true;
	if (!device_of(v, i->born.inc, &d))
		return false;
	if (is_restored(v, &d, i->born.t) ||
	    (alert_rows_change(v, &d, i->born.t, &c) && is_made_in(v, &d, &c, i)))
		return true;
	/* It may have been created just before a change began. */
	uint64_t at = UINT64_MAX;

	for (uint32_t k = 0; k <= DECIDED_MAX && alert_rows_change(v, &d, at, &c); k++) {
		if (is_made_in(v, &d, &c, i))
			return true;
		at = c.first - 1;
	}
	return false;
}

static bool is_in_change(struct view *v, const struct device_id *d, uint64_t position)
{
	struct alert_change c;

	return alert_rows_change(v, d, position, &c) && position <= c.last;
}

/* A version that took long to seal is published after later records.  Its entry then has a later
 * position than its timestamp.  A removal or rename of its file may have a still later one. */
static uint64_t position_of(struct view *v, const struct device_id *d, struct inode_id file,
			    const struct origin *version)
{
	struct alert_latest latest;
	struct alert_entry e;

	if (!alert_rows_latest(v, d, file, &latest) || !alert_rows_entry(v, d, latest.position, &e))
		return version->t;
	const bool renamed = e.kind == ALERT_MOVED && latest.counted &&
			     dot_compare(e.version, version->dot) == 0;

	if (renamed || e.kind == ALERT_REMOVED || dot_compare(e.dot, version->dot) == 0)
		return e.position;
	return version->t;
}

/* A file that was rewritten twice is restored in two steps, so a restored version may go, too. */
static bool may_replace(struct view *v, struct inode_id file, const struct origin *version,
			uint64_t from)
{
	struct device_id d;

	if (may_be_truncated(v, from, version->dot, version->t))
		return true;
	if (!device_of(v, version->dot.inc, &d))
		return false;
	return is_in_change(v, &d, version->t) || is_restored(v, &d, version->t) ||
	       is_in_change(v, &d, position_of(v, &d, file, version));
}

static bool may_replace_all(struct view *v, const struct inode_row *i, uint64_t from)
{
	for (uint32_t k = 0; k < i->heads_count; k++)
		if (!may_replace(v, i->id, &i->heads[k].o, from))
			return false;
	return i->heads_count > 0;
}

static bool is_restoring(struct view *v, const struct record *r, const struct inode_row *i,
			 uint64_t from)
{
	/* A write first removes again the names that only a conflict had kept. */
	if (r->kind == REC_LINK && r->link.has_prev && may_replace_all(v, i, from))
		return true;
	if (r->kind != REC_CONTENT)
		return (r->kind == REC_LINK && r->link.has_place) || may_remove(v, i, from);
	for (uint32_t k = 0; k < i->heads_count; k++)
		if (is_base(r, i->heads[k].o.dot) && !may_replace(v, i->id, &i->heads[k].o, from))
			return false;
	return true;
}

bool alerts_is_restoring(struct view *v, const struct record *r)
{
	auto_inode i = {0};

	v->bad = ERR_OK;
	/* The brake does not trust the range in a mark: no author may release its own changes. */
	return v->alert_rules && cells_inode(v, r->inode, &i) && is_restoring(v, r, &i, UINT64_MAX);
}

static void note_mark(struct view *v, const struct device_id *by, const struct record *r,
		      const struct decision *d)
{
	struct alert_author a;

	(void)alert_rows_author(v, by, &a);
	a.restore_mark = r->dot;
	/* A file that is renamed over another is created before the first entry. */
	a.restore_from = d->first - MIN(d->first, hlc_from_ms(TEMPORARY_MS));
	/* The records of one step have consecutive timestamps. */
	a.restore_last = MIN(r->t, POSITION_MAX) + DECISION_RESTORING_OPS;
	if (!a.restore_first || !author_clock_within(a.restore_ms, r->wall_ms, RESTORE_DAY_MS)) {
		a.restore_first = r->t;
		a.restore_ms = r->wall_ms;
	}
	alert_rows_put_author(v, &a);
}

/* End the mark of a finished rejection, so that it does not exempt the device's next changes. */
static void end_mark(struct view *v, const struct device_id *by, const struct record *r)
{
	struct alert_author a;

	if (!alert_rows_author(v, by, &a) || !decision_marks(a.restore_mark, r))
		return;
	a.restore_mark = (struct dot){0};
	a.restore_last = MIN(a.restore_last, r->t);
	alert_rows_put_author(v, &a);
}

/* ---- the window ---- */

/* Return true if an entry is the one by which its inode is counted (I1). */
static bool is_counted(struct view *v, const struct alert_author *a, const struct alert_entry *e)
{
	struct alert_latest latest;

	return alert_rows_latest(v, &a->device, e->inode, &latest) && latest.counted &&
	       latest.position == e->position;
}

static void empty_window(struct alert_author *a)
{
	a->first = a->last + 1;
	a->files = a->harmless = a->names = 0;
	a->growing = false;
}

/* Take the entries out of the window that are not after a position, or are too old. */
static void shrink_window(struct view *v, struct alert_author *a, uint64_t through)
{
	struct alert_entry e;

	while (a->first <= a->last && alert_rows_entry(v, &a->device, a->first, &e)) {
		if (e.position > through && a->clock.elapsed_ms - e.elapsed_ms <= ALERTS_WINDOW_MS)
			return;
		if (a->files && is_counted(v, a, &e)) {
			a->files--;
			a->harmless -= a->harmless && alert_rows_is_harmless(&e);
		}
		a->first = e.position + 1;
	}
	empty_window(a);
}

static void advance(struct view *v, struct alert_author *a, const struct record *r,
		    const struct inode_row *i)
{
	const struct alert_rules *rules = v->alert_rules;
	const uint64_t before_ms = a->clock.elapsed_ms;

	author_clock_advance(&a->clock, r->wall_ms, i->wall_ms,
			     rules->local_ms(rules->arg, &a->device, r));
	const uint64_t idle_ms = a->clock.elapsed_ms - (a->growing ? a->active_ms : before_ms);

	if (idle_ms > ALERTS_WINDOW_MS)
		empty_window(a);
	else if (!a->growing && idle_ms)
		shrink_window(v, a, 0);
	if (idle_ms)
		accidents_shrink_window(v, a, ALERTS_WINDOW_MS);
}

/* Start a change at the first entry of the window.  Returns false if the rows cannot be read. */
static bool start_change(struct view *v, struct alert_author *a, struct alert_change *ret)
{
	struct alert_entry first;

	if (!alert_rows_entry(v, &a->device, a->first, &first))
		return false;
	*ret = (struct alert_change){.first = first.position, .first_ms = first.wall_ms};
	a->first = first.position;
	a->growing = a->prune = true;
	a->active_files = 0;
	return true;
}

static uint64_t harmed_files(const struct alert_author *a)
{
	return a->files - MIN(a->files, a->harmless);
}

static bool is_over_limits(const struct alert_rules *rules, const struct alert_author *a,
			   uint64_t files)
{
	return files > rules->files && files * 100 > a->names * rules->percent;
}

/* Let a change begin or grow with the latest entry.  Returns true if that raises an alert. */
static bool follow_change(struct view *v, struct alert_author *a, const struct alert_entry *e,
			  const struct record *r)
{
	const struct alert_rules *rules = v->alert_rules;
	struct alert_change c;

	if (!a->growing && !is_over_limits(rules, a, a->files))
		return false;
	if (a->growing ? !alert_rows_change(v, &a->device, a->first, &c) : !start_change(v, a, &c))
		return false;
	if (a->files > a->active_files + rules->files / 10) {
		a->active_files = a->files;
		a->active_ms = e->elapsed_ms;
		c.bulk_dot = e->dot;
		c.bulk_in = e->in;
	}
	const bool is_harmful = !a->harmless || is_over_limits(rules, a, harmed_files(a));
	const bool raises = !c.raised && is_harmful && rules->warns(rules->arg, r);
	const int64_t local_ms = rules->local_ms(rules->arg, &a->device, r);

	c.raised |= raises;
	c.raised_at = raises ? e->position : c.raised_at;
	c.arrived_ms = local_ms ? local_ms : e->wall_ms;
	c.files = harmed_files(a);
	c.last = e->position;
	c.last_ms = e->wall_ms;
	c.last_dot = e->dot;
	c.last_in = e->in;
	alert_rows_put_change(v, &a->device, &c);
	return raises;
}

/* ---- entries ---- */

static void set_place(struct alert_entry *e, struct inode_id parent, struct bytes name)
{
	e->place.parent = parent;
	e->place.name_len = (uint16_t)name.len;
	memcpy(e->place.name, name.at, name.len);
}

static void set_row(struct alert_entry *e, const struct place_row *p)
{
	e->name_id = p->n;
	set_place(e, p->parent, (struct bytes){p->name, p->name_len});
}

static bool describe_dir(struct view *v, const struct record *r, struct alert_entry *e)
{
	auto_dir d = {0};

	if (!cells_dir(v, r->inode, &d) ||
	    !(r->link.has_place ? accidents_is_trashing(v, r, d.cands[d.level].parent) : d.own))
		return false;
	e->kind = r->link.has_place ? ALERT_MOVED : ALERT_REMOVED;
	set_place(e, d.cands[d.level].parent, d.cands[d.level].name);
	return true;
}

static bool describe_link(struct view *v, const struct record *r, const struct inode_row *i,
			  struct alert_entry *e)
{
	const struct rec_link *l = &r->link;
	struct place_row was;

	if (i->type == TYPE_DIR)
		return describe_dir(v, r, e);
	const bool placed = reg_current(v, i, l->name, &was);
	const bool copy = inode_derived(i->id) && !l->has_place && l->has_prev;

	if (!placed && !copy)
		return false;
	if (placed)
		set_row(e, &was);
	/* A conflict name is not in the registers, but the record has it. */
	if (l->has_prev && (!placed || inode_equal(l->prev.parent, was.parent)))
		set_place(e, l->prev.parent, l->prev.name);
	e->kind = l->has_place ? ALERT_MOVED : ALERT_REMOVED;
	return true;
}

static bool describe_content(struct view *v, const struct record *r, const struct inode_row *i,
			     struct alert_entry *e)
{
	struct place_row was;
	uint32_t k = 0;

	while (k < i->heads_count && !is_base(r, i->heads[k].o.dot))
		k++;
	if (k == i->heads_count || !reg_anchor(v, i, &was))
		return false;
	e->kind = ALERT_REWRITTEN;
	e->version = i->heads[k].o.dot;
	e->mtime_ns = i->heads[k].mtime_ns;
	set_row(e, &was);
	return true;
}

/* Fill in what a record destroys, from the rows before it.  Returns false if that is nothing. */
static bool describe(struct view *v, const struct record *r, const struct inode_row *i,
		     struct alert_entry *e)
{
	struct view_attr attr;

	*e = (struct alert_entry){
		.wall_ms = r->wall_ms, .dot = r->dot, .in = r->in, .inode = i->id, .type = i->type};
	if (r->kind == REC_LINK ? !describe_link(v, r, i, e) : !describe_content(v, r, i, e))
		return false;
	if (facts_stat(v, i->id, &attr))
		return false;
	e->had_links = i->type != TYPE_DIR && attr.nlink > 1;
	if (r->kind == REC_LINK)
		e->version = attr.version;
	if (dot_compare(e->version, attr.version) == 0)
		e->mtime_ns = attr.mtime_ns;
	return true;
}

/* Return true if the device did nothing for more than pause_ms before a record. */
static bool has_paused(const struct alert_author *a, const struct record *r, uint64_t pause_ms)
{
	if (r->kind == REC_CONTENT && !r->content.dropped)
		pause_ms += manifest_size(r->content.content) / WRITE_BYTES_PER_MS;
	return !author_clock_within(a->run_ms, r->wall_ms, pause_ms) &&
	       !author_clock_within(r->wall_ms, a->run_ms, RUN_PAUSE_MS);
}

static void add_entry(struct view *v, struct alert_author *a, struct alert_entry *e,
		      const struct record *r, bool counts)
{
	struct alert_latest previous;
	struct alert_entry replaced;

	(void)alert_rows_latest(v, &a->device, e->inode, &previous);
	const bool counted = previous.counted && previous.position >= a->first;

	e->position = MAX(a->last + 1, MIN(r->t, POSITION_MAX));
	/* A program that goes through many files does not come back to one of them. */
	const bool comes_back = previous.position >= a->run && previous.position != a->last;

	if (a->run < a->first || comes_back || has_paused(a, r, RUN_PAUSE_MS))
		a->run = e->position;
	e->after_pause = has_paused(a, r, SHORT_PAUSE_MS);
	a->run_ms = e->wall_ms;
	a->last = e->position;
	a->files += counts && !counted;
	if (counted && a->harmless && alert_rows_entry(v, &a->device, previous.position, &replaced))
		a->harmless -= alert_rows_is_harmless(&replaced); /* I3 */
	a->harmless += (counts || counted) && alert_rows_is_harmless(e);
	e->run = a->run;
	e->elapsed_ms = a->clock.elapsed_ms;
	alert_rows_put_entry(v, &a->device, e, counts || counted);
}

/* Return true for a young file that the running program itself has made. */
static bool is_temporary(const struct alert_author *a, const struct record *r,
			 const struct inode_row *i)
{
	return author_clock_within(i->made_ms, r->wall_ms, TEMPORARY_MS) ||
	       (i->born.t > a->run && author_clock_within(a->run_ms, r->wall_ms, RUN_PAUSE_MS));
}

/* With v->old set: return true if the record gets an entry, and fill in *a, *i and *e. */
static bool needs_entry(struct view *v, const struct record *r, struct alert_author *a,
			struct inode_row *i, struct alert_entry *e)
{
	struct device_id d;

	if (!cells_inode(v, r->inode, i) || !device_of(v, r->dot.inc, &d))
		return false;
	(void)alert_rows_author(v, &d, a);
	/* A new directory may take older files with it into the trash. */
	const bool moves_dir = i->type == TYPE_DIR && r->kind == REC_LINK && r->link.has_place;

	if (!moves_dir && is_young(v, a, r, i) && is_temporary(a, r, i))
		return false;
	if (decision_marks(a->restore_mark, r) && is_restoring(v, r, i, a->restore_from))
		return false;
	return describe(v, r, i, e);
}

static void note_change(struct view *v, const struct record *r)
{
	auto_inode i = {0};
	struct alert_author a;
	struct alert_entry e;

	v->old = true;
	const bool needed = needs_entry(v, r, &a, &i, &e);
	const uint64_t names = needed ? rows_counted(v, ROW_NAMES) : 0;

	v->old = false;
	if (!needed && r->kind == REC_LINK && r->link.has_place && r->link.name.t < i.born.t &&
	    device_of(v, r->dot.inc, &a.device))
		accidents_note_replaced(v, &a.device, r->link.name);
	if (!needed)
		return;
	advance(v, &a, r, &i);
	a.names = MAX(a.names, names);
	const bool is_old = !is_young(v, &a, r, &i);
	const uint64_t previous = a.last;

	if (is_old || e.type == TYPE_DIR) /* a young file does not count anyway */
		e.harm = harm_of(v, &a, &e);
	if (!decision_marks(a.restore_mark, r))
		accidents_weigh(v, &a, r, &i, &e);
	add_entry(v, &a, &e, r, e.kind != ALERT_MOVED && is_old);
	const bool raised = follow_change(v, &a, &e, r);
	const bool is_accident = e.weight && accidents_add(v, &a, r, &e);

	if (!e.weight)
		accidents_extend(v, &a.device, &e, previous);
	alert_rows_put_author(v, &a);
	v->alert_rules->changed(v->alert_rules->arg, raised || is_accident);
}

/* ---- decisions ---- */

/*
 * End a change at a position, because its decider had seen no more.  The rest becomes a change of
 * its own if it is large enough, and otherwise returns to the window.
 */
static void split(struct view *v, struct alert_author *a, struct alert_change *c, uint64_t through)
{
	const bool growing = a->growing && a->first == c->first;
	struct alert_change rest = *c;
	uint64_t files = 0;
	struct alert_entry e;

	rest.first = rest.files = 0;
	for (uint64_t at = through + 1;
	     through < c->last && alert_rows_entry(v, &a->device, at, &e) && e.position <= c->last;
	     at = e.position + 1) {
		if (!rest.first) {
			rest.first = e.position;
			rest.first_ms = e.wall_ms;
		}
		if (is_counted(v, a, &e)) {
			files++;
			rest.files += !alert_rows_is_harmless(&e);
		}
	}
	c->last = MIN(c->last, through);
	rest.raised &= rest.files > v->alert_rules->files;
	rest.raised_at = MAX(rest.raised_at, rest.first);
	if (files > v->alert_rules->files)
		alert_rows_put_change(v, &a->device, &rest);
	if (!growing)
		return;
	a->first = rest.first ? rest.first : a->last + 1;
	a->files = a->active_files = files;
	a->harmless = files - rest.files;
	a->growing = files > v->alert_rules->files;
}

/* Return true if a decision is about an accident that merely followed a mass change closely. */
static bool is_about_later_accident(struct view *v, const struct decision *d,
				    const struct alert_change *c)
{
	struct alert_change accident;

	return d->first > c->raised_at &&
	       alert_rows_accident(v, &d->subject, d->first, &accident) &&
	       accident.first > c->raised_at;
}

static void decide(struct view *v, const struct decision *d)
{
	struct alert_author a;
	struct alert_change c;

	if (!alert_rows_author(v, &d->subject, &a))
		return;
	const bool all = d->kind == DECISION_ACCEPTED;
	const uint64_t through = MIN(d->last, a.last);
	uint64_t at = through;

	/* One number accepts any number of changes.  Only the newest of them may need a split. */
	for (uint32_t k = 0; k < (all ? 1 : REJECTED_MAX); k++) {
		if (!alert_rows_change(v, &a.device, at, &c) || c.last < d->first)
			break;
		if (c.raised && is_about_later_accident(v, d, &c))
			break;
		split(v, &a, &c, through);
		c.raised = false;
		alert_rows_put_change(v, &a.device, &c);
		a.swept = MIN(a.swept, c.first);
		at = c.first - 1;
	}
	if (all) {
		a.swept = MIN(a.swept, a.accepted_through);
		a.accepted_through = MAX(a.accepted_through, through);
	}
	if (!a.growing)
		shrink_window(v, &a, through);
	accidents_end(v, &a, d->first, through);
	struct alert_author undecided = a; /* a growing mass change may start before the decision */

	undecided.first = MAX(a.first, through + 1);
	accidents_shrink_window(v, &undecided, ALERTS_WINDOW_MS);
	a.prune = true;
	alert_rows_put_author(v, &a);
	v->alert_rules->changed(v->alert_rules->arg, true);
}

static void note_intended(struct view *v, const struct device_id *by, const struct record *r)
{
	struct alert_author a;

	(void)alert_rows_author(v, by, &a);
	a.intended = (struct dot){r->dot.inc, r->dot.op + 1};
	alert_rows_put_author(v, &a);
}

static void note_decision(struct view *v, const struct record *r, const struct decision *d)
{
	struct device_id by;

	if (!device_of(v, r->dot.inc, &by))
		return;
	if (d->kind == DECISION_INTENDED) {
		note_intended(v, &by, r);
		return;
	}
	if (d->kind == DECISION_RESTORING) {
		note_mark(v, &by, r, d);
		return;
	}
	if (d->kind == DECISION_ACCEPTED &&
	    !v->alert_rules->may_accept(v->alert_rules->arg, &by, &d->subject))
		return;
	decide(v, d);
	if (d->kind == DECISION_REJECTED)
		end_mark(v, &by, r);
}

void alerts_note(struct view *v, const struct record *r)
{
	struct decision d;

	if (!v->alert_rules)
		return;
	if (decision_decode(r, &d))
		note_decision(v, r, &d);
	else if ((r->kind == REC_LINK && !r->link.pinned) ||
		 (r->kind == REC_CONTENT && r->content.bases_count))
		note_change(v, r);
}

/* Return the position of the last entry of a change that is accepted, or 0. */
static uint64_t accepted_part(struct view *v, const struct device_id *d,
			      const struct alert_change *c, alerts_accepted *accepted, void *arg)
{
	struct alert_entry e;
	uint64_t through = 0;

	if (accepted(arg, d, c->last_dot, c->last_in))
		return c->last;
	while (alert_rows_entry(v, d, MAX(through + 1, c->first), &e) && e.position <= c->last &&
	       accepted(arg, d, e.dot, e.in))
		through = e.position;
	return through;
}

enum err alerts_accept_where(struct view *v, const struct device_id *d, alerts_accepted *accepted,
			     void *arg)
{
	struct decision decision = {.kind = DECISION_ACCEPTED, .subject = *d};
	struct alert_author a;
	struct alert_change c;

	v->bad = ERR_OK;
	if (!v->alert_rules || !alert_rows_author(v, d, &a))
		return v->bad;
	for (uint64_t at = UINT64_MAX;
	     !decision.last && alert_rows_change(v, d, at, &c) && c.first > a.accepted_through;
	     at = c.first - 1)
		if (c.raised)
			decision.last = accepted_part(v, d, &c, accepted, arg);
	if (!decision.last && alert_rows_accident(v, d, UINT64_MAX, &c))
		decision.last = accepted_part(v, d, &c, accepted, arg);
	if (decision.last)
		decide(v, &decision);
	rows_flush(v);
	return v->bad;
}

/* ---- queries ---- */

static void add_change(struct alert *alert, const struct alert_change *c)
{
	if (!alert->changes++)
		alert->latest = *c;
	alert->files += c->files;
	alert->since_ms = c->first_ms;
}

static bool sum_up(struct view *v, const struct alert_author *a, struct alert *ret)
{
	struct alert_change c;

	*ret = (struct alert){.device = a->device};
	for (uint64_t at = UINT64_MAX;
	     alert_rows_change(v, &a->device, at, &c) && c.first > a->accepted_through;
	     at = c.first - 1)
		if (c.raised)
			add_change(ret, &c);
	return ret->changes > 0;
}

static enum err found(const struct view *v, bool is_found)
{
	if (v->bad)
		return v->bad;
	return is_found ? ERR_OK : ERR_NOENT;
}

enum err alerts_find(struct view *v, const struct device_id *d, struct alert *ret)
{
	struct alert_author a;

	v->bad = ERR_OK;
	return found(v, v->alert_rules && alert_rows_author(v, d, &a) && sum_up(v, &a, ret));
}

enum err alerts_next(struct view *v, const struct device_id *after, struct alert *ret)
{
	struct alert_author a;

	v->bad = ERR_OK;
	bool more = v->alert_rules && alert_rows_next_author(v, after, &a);

	while (more && !sum_up(v, &a, ret))
		more = alert_rows_next_author(v, &ret->device, &a);
	return found(v, more);
}

enum err alerts_last_change(struct view *v, const struct device_id *d, struct alert_change *ret)
{
	v->bad = ERR_OK;
	return found(v, v->alert_rules && alert_rows_change(v, d, UINT64_MAX, ret));
}

static bool may_be_under_way(const struct alert_rules *rules, const struct alert_author *a,
			     int64_t now_ms)
{
	const bool is_large =
		(a->growing && !a->harmless) || is_over_limits(rules, a, 2 * harmed_files(a));

	return is_large && author_clock_within(a->clock.local_ms - AUTHOR_CLOCK_SLACK_MS, now_ms,
					       ALERTS_WINDOW_MS + 2 * AUTHOR_CLOCK_SLACK_MS);
}

bool alerts_are_pending(struct view *v, int64_t now_ms)
{
	struct alert_author a;
	struct alert alert;

	v->bad = ERR_OK;
	for (bool more = v->alert_rules && alert_rows_next_author(v, NULL, &a); more;
	     more = alert_rows_next_author(v, &alert.device, &a))
		if (sum_up(v, &a, &alert) || may_be_under_way(v->alert_rules, &a, now_ms))
			return true;
	return v->bad != ERR_OK;
}

/* ---- garbage collection ---- */

/* Delete the entries that are in no window and no alert.  Returns the budget that is left. */
static uint32_t sweep_entries(struct view *v, struct alert_author *a, uint32_t budget)
{
	struct alert_change c;
	struct alert_entry e;

	for (; budget; budget--) {
		if (!alert_rows_entry(v, &a->device, a->swept, &e) || e.position >= a->first)
			break;
		if ((alert_rows_change(v, &a->device, e.position, &c) && e.position <= c.last &&
		     alert_rows_is_undecided(a, &c)) ||
		    (alert_rows_accident(v, &a->device, e.position, &c) && e.position <= c.last)) {
			a->swept = c.last + 1;
			continue;
		}
		alert_rows_delete_entry(v, &a->device, &e);
		rows_flush(v);
		a->swept = e.position + 1;
	}
	return budget;
}

static uint32_t sweep_changes(struct view *v, struct alert_author *a, uint32_t budget)
{
	struct alert_change c;
	uint32_t decided = 0;

	for (uint64_t at = UINT64_MAX;
	     a->prune && budget && alert_rows_change(v, &a->device, at, &c); at = c.first - 1) {
		if (alert_rows_is_undecided(a, &c) || ++decided <= DECIDED_MAX)
			continue;
		alert_rows_delete_change(v, &a->device, &c);
		rows_flush(v);
		budget--;
	}
	a->prune &= !budget;
	return budget;
}

static void expire_changes(struct view *v, struct alert_author *a, int64_t now_ms,
			   int64_t cutoff_ms, int64_t *oldest_ms)
{
	struct alert_change c;

	for (uint64_t at = UINT64_MAX; alert_rows_change(v, &a->device, at, &c); at = c.first - 1) {
		if (!alert_rows_is_undecided(a, &c))
			continue;
		if (!c.arrived_ms) {
			c.arrived_ms = now_ms;
			alert_rows_put_change(v, &a->device, &c);
			rows_flush(v);
		}
		if (c.arrived_ms >= cutoff_ms) {
			*oldest_ms = MIN(*oldest_ms, c.arrived_ms);
			continue;
		}
		c.raised = false;
		a->swept = MIN(a->swept, c.first);
		a->prune = true;
		alert_rows_put_change(v, &a->device, &c);
		alert_rows_put_author(v, a);
		rows_flush(v);
		v->alert_rules->changed(v->alert_rules->arg, true);
	}
}

enum err alerts_expire(struct view *v, int64_t now_ms, int64_t cutoff_ms, int64_t *oldest_ms)
{
	struct alert_author a;

	v->bad = ERR_OK;
	*oldest_ms = INT64_MAX;
	for (bool more = v->alert_rules && alert_rows_next_author(v, NULL, &a); more;) {
		const struct device_id d = a.device;

		expire_changes(v, &a, now_ms, cutoff_ms, oldest_ms);
		more = alert_rows_next_author(v, &d, &a);
	}
	return v->bad;
}

static void expire_accidents(struct view *v, struct alert_author *a, int64_t cutoff_ms)
{
	struct alert_change c;

	for (uint64_t at = UINT64_MAX; alert_rows_accident(v, &a->device, at, &c); at = c.first - 1)
		if (c.last_ms < cutoff_ms)
			accidents_end(v, a, c.first, c.last);
}

enum err alerts_sweep(struct view *v, int64_t cutoff_ms, bool *more)
{
	uint32_t budget = SWEEP_ROWS;
	struct alert_author a;

	v->bad = ERR_OK;
	for (bool any = alert_rows_next_author(v, NULL, &a); any && budget;) {
		const struct alert_author before = a;

		expire_accidents(v, &a, cutoff_ms);
		budget = sweep_changes(v, &a, sweep_entries(v, &a, budget));
		if (a.swept != before.swept || a.prune != before.prune)
			alert_rows_put_author(v, &a);
		rows_flush(v);
		any = alert_rows_next_author(v, &before.device, &a);
	}
	*more = !budget;
	return v->bad;
}
