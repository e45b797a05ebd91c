// SPDX-License-Identifier: MIT
/*
 * succession.c - see succession.h
 *
 * A *stay* is the time for which one file has had the name.  The search goes back from the present
 * stay to its predecessor, until it reaches an entry of the query or a change that is no save.
 * Devices that were apart may have overlapping stays.  The predecessor is therefore the latest stay
 * that the same device has ended, or that has passed on its name id.
 *
 * I1  Only the times in the records count, and not those of their arrival.
 * I2  Each stay of the search has begun before the previous one, so the search ends.
 * I3  The history calls a rename over another file a removal, because the moved file gets the name
 *     id of that file.  A removal counts only if the file got no such name.
 */
#include "replica/plans/succession.h"
#include "codec/hlc.h"
#include "replica/special/backupname.h"
#include "replica/tree/names.h"
#include "replica/tree/query/past.h"
#include "replica/tree/query/saves.h"
#include "replica/tree/rows.h"
#include "replica/tree/view/arrival.h"
#include "replica/tree/yield.h"
#include <stdlib.h>

enum succession_verdict succession_judge(struct succession_change change)
{
	assert(change.pause_ms >= 0);

	if (change.fate == SUCCESSION_MOVED)
		return SUCCESSION_MOVED_AWAY;
	if (change.pause_ms > SUCCESSION_PAUSE_MS)
		return SUCCESSION_TOO_LATE;
	if (change.fate == SUCCESSION_SCRATCH && !change.inherits)
		return SUCCESSION_STILL_ASIDE;
	if (change.fate != SUCCESSION_REPLACED && change.age_ms > SUCCESSION_AGE_MS)
		return SUCCESSION_NOT_NEW;
	return SUCCESSION_IS_SAVE;
}

struct search {
	struct view *v;
	const struct succession_query *query;
	struct past_dir dir;
	struct bytes name;
};

struct stay {
	struct inode_id inode;
	struct name_id n;
	uint64_t from_t;
	int64_t from_ms;
};

/* ---- what has become of a file that left the name ---- */

struct traces {
	const struct history_name *left;
	bool was_inherited; /* The device that moved it has removed it afterwards. */
	enum backupname_kind new_name; /* in the same directory */
	bool has_later_name; /* under another name id */
	bool kept_name_id; /* after it left, because another device had not seen that */
};

/* Note a name of the file, if it got that when it left.  at has the time of the name, and a device
 * that has used it. */
static void note_name(const struct search *s, struct traces *traces, struct bytes name,
		      struct stamp at)
{
	/* The history lacks the backup of a save if another device had its own backup of the file.
	 */
	const bool stands_in = traces->was_inherited && at.inc != traces->left->until.inc;
	uint8_t original[NAME_BYTES_MAX];
	size_t len;

	if (!saves_is_same_instant(traces->left->until.t, at.t) && !stands_in)
		return;
	if (names_original(name, original, &len)) /* Two devices have made this backup. */
		name = (struct bytes){original, len};
	if (name.len)
		traces->new_name = MAX(traces->new_name, backupname_classify(name, s->name));
}

static void note_head(const struct search *s, struct traces *traces, const struct link_head *head)
{
	struct arrived arrival = {.stamp = {head->o.t, head->o.dot.inc}};

	if (!head->has_place || !inode_equal(head->place.parent, traces->left->parent))
		return;
	(void)arrival_before(s->v, traces->left->inode, arrival.stamp, &arrival);
	note_name(s, traces, head->place.name, arrival.stamp);
}

static void search_registers(const struct search *s, struct traces *traces)
{
	const struct history_name *left = traces->left;
	struct walk w = cells_links(left->inode);
	auto_link link = {};
	bool is_collected = true;

	while (cells_links_next(s->v, &w, &link)) {
		is_collected = false;
		for (const struct link_head *h = link.heads; h < link.heads + link.count; h++) {
			note_head(s, traces, h);
			if (name_id_compare(link.n, left->n) != 0 && h->o.t > left->until.t)
				traces->has_later_name = true;
		}
	}
	if (is_collected)
		traces->has_later_name = dot_compare(history_last_removal(s->v, left->inode),
						     (struct dot){left->until.inc, left->until_op});
}

/* Look for the file at the names that have ended in its directory, and that start with a prefix. */
static void search_history(const struct search *s, struct traces *traces, struct bytes prefix)
{
	const struct history_name *left = traces->left;
	uint8_t buffer[NAME_BYTES_MAX];
	struct history_name row;
	size_t len;

	for (struct bytes name = prefix;
	     history_name_after(s->v, left->parent, name, buffer, &len);) {
		name = (struct bytes){buffer, len};
		if (!bytes_prefix(name, prefix))
			return;
		struct walk w = history_names(left->parent, name);

		while (history_names_next(s->v, &w, &row) && row.until.t > left->until.t) {
			yield_point(s->v, 1);
			if (!inode_equal(row.inode, left->inode))
				continue;
			traces->kept_name_id |= name_id_compare(row.n, left->n) == 0;
			if (!bytes_equal(name, s->name))
				note_name(s, traces, name,
					  (struct stamp){row.from_t, row.until.inc});
		}
		yield_point(s->v, 1);
	}
}

static enum succession_fate find_fate(const struct search *s, const struct history_name *left,
				      bool inherits)
{
	struct traces traces = {.left = left, .was_inherited = inherits};

	if (!left->moved && inherits)
		return SUCCESSION_REPLACED;
	search_registers(s, &traces);
	if (!left->moved && !traces.has_later_name) /* I3 */
		return SUCCESSION_REMOVED;
	if (traces.new_name != BACKUPNAME_BACKUP)
		search_history(s, &traces, backupname_stem(s->name));
	if (traces.new_name == BACKUPNAME_BACKUP)
		return SUCCESSION_BACKUP;
	if (!left->moved && traces.kept_name_id)
		return SUCCESSION_REMOVED;
	if (inherits && traces.new_name == BACKUPNAME_DOCUMENT) /* It may have had any name. */
		search_history(s, &traces, bytes_text(""));
	return traces.new_name == BACKUPNAME_SCRATCH ? SUCCESSION_SCRATCH : SUCCESSION_MOVED;
}

/* ---- the search ---- */

static bool is_predecessor(struct view *v, const struct history_name *row, const struct stay *next)
{
	if (row->from_t >= next->from_t) /* I2 */
		return false;
	if (history_is_lost(v, (struct dot){row->until.inc, row->until_op}))
		return false;
	/* A file that inherits a name id loses its own just afterwards. */
	if (inode_equal(row->inode, next->inode))
		return row->until.t <= next->from_t ||
		       saves_is_same_instant(next->from_t, row->until.t);
	if (row->until.t > next->from_t)
		return false;
	return name_id_compare(row->n, next->n) == 0 || row->until.inc == next->inode.inc;
}

static bool find_predecessor(const struct search *s, const struct stay *next,
			     struct history_name *ret)
{
	const uint64_t latest = hlc_last_of_ms(hlc_ms(next->from_t) + 1);
	struct history_name row;
	bool is_found = false;

	for (uint32_t k = 0; k < s->dir.count; k++) {
		struct walk w = history_names_until(s->dir.at[k], s->name, latest);

		while (history_names_next(s->v, &w, &row) &&
		       row.until.t > (is_found ? ret->until.t : s->query->first.arrived)) {
			yield_point(s->v, 1);
			if (!is_predecessor(s->v, &row, next))
				continue;
			*ret = row;
			is_found = true;
		}
	}
	return is_found;
}

/* A clock that is ahead shortens the pause by one of these two measures, but not by both (I1). */
static int64_t pause_between(const struct history_name *left, const struct stay *next)
{
	return MAX(llabs(next->from_ms - left->until_ms),
		   llabs(hlc_ms(next->from_t) - hlc_ms(left->until.t)));
}

/* Return the age of a file at the start of its stay.  If that is unknown, the file is old. */
static int64_t age_of(struct view *v, const struct stay *stay)
{
	auto_inode file = {};

	if (!cells_inode(v, stay->inode, &file) && !history_inode(v, stay->inode, &file))
		return INT64_MAX;
	return hlc_ms(stay->from_t) - hlc_ms(file.born.t);
}

static bool is_entry(const struct stay *stay, const struct succession_entry *entry)
{
	return inode_equal(stay->inode, entry->inode) && stay->from_t <= entry->arrived;
}

static bool is_known(const struct succession_query *query, const struct stay *stay)
{
	return is_entry(stay, &query->first) || is_entry(stay, &query->later);
}

/* Return true if a removal has passed on the name id of the file that left (move_inherit()). */
static bool has_passed_on(const struct history_name *left, const struct stay *next,
			  struct name_id last_id)
{
	/* That removal names the old place, so an edit elsewhere keeps the file there. */
	if (inode_equal(left->inode, next->inode))
		return next->from_t == left->until.t;
	return name_id_compare(left->n, last_id) == 0;
}

static bool is_save(const struct search *s, const struct history_name *left,
		    const struct stay *next, struct name_id last_id)
{
	const bool inherits = has_passed_on(left, next, last_id);
	const struct succession_change change = {
		.fate = find_fate(s, left, inherits),
		.pause_ms = pause_between(left, next),
		.age_ms = inode_equal(left->inode, next->inode) ? 0 : age_of(s->v, next),
		.inherits = inherits};

	return succession_judge(change) == SUCCESSION_IS_SAVE;
}

static bool only_saves_lead_to(const struct search *s, struct stay stay)
{
	struct name_id last_id = stay.n; /* that the file of this stay has had at the name */
	struct history_name left;

	while (!is_known(s->query, &stay)) {
		if (!find_predecessor(s, &stay, &left) || left.type != TYPE_FILE)
			return false;
		const bool only_changed_id = !left.moved && left.until.t > stay.from_t;

		if (!only_changed_id && !is_save(s, &left, &stay, last_id))
			return false;
		if (!only_changed_id)
			last_id = left.n;
		stay = (struct stay){left.inode, left.n, left.from_t, left.from_ms};
	}
	return true;
}

struct present {
	struct stay stay;
	enum inode_type type;
	uint64_t parents_arrived;
};

/* Find the entry at the path, and set the place of the search. */
static enum err find_present(struct search *s, struct present *ret)
{
	struct past_entry entry = {.inode = INODE_ROOT};
	const char *rest = s->query->path;
	struct shown shown;

	*ret = (struct present){.stay.inode = INODE_ROOT, .type = TYPE_DIR};
	past_root(&entry.dir);
	while (*(rest += strspn(rest, "/"))) {
		s->dir = entry.dir;
		s->name = (struct bytes){(const uint8_t *)rest, strcspn(rest, "/")};
		rest += s->name.len;
		enum err e = view_lookup(s->v, entry.inode, s->name, &shown);

		e = e ? e : past_lookup(s->v, &s->dir, s->name, PAST_NOW, &entry);
		if (e)
			return e;
		ret->parents_arrived = MAX(ret->parents_arrived, ret->stay.from_t);
		ret->stay = (struct stay){shown.id, shown.n, entry.from_t, entry.from_ms};
		ret->type = shown.type;
	}
	return ERR_OK;
}

static enum succession_result judge_present(const struct search *s, const struct present *now)
{
	const struct succession_query *query = s->query;
	const bool is_same = inode_equal(now->stay.inode, query->first.inode) ||
			     inode_equal(now->stay.inode, query->later.inode);
	const enum succession_result broken = is_same ? SUCCESSION_RETURNED : SUCCESSION_OTHER;

	if (now->parents_arrived > query->first.arrived)
		return broken;
	if (is_known(query, &now->stay))
		return SUCCESSION_UNBROKEN;
	if (now->type != TYPE_FILE) /* No program saves a directory. */
		return broken;
	if (!is_same && query->trusted.t && name_id_compare(now->stay.n, query->trusted) == 0)
		return SUCCESSION_UNBROKEN;
	return only_saves_lead_to(s, now->stay) ? SUCCESSION_UNBROKEN : broken;
}

enum err succession_trace(struct view *v, const struct succession_query *query,
			  struct succession *ret)
{
	struct search s = {.v = v, .query = query};
	struct present now;
	const enum err e = find_present(&s, &now);

	*ret = (struct succession){.result = SUCCESSION_ABSENT};
	if (e)
		return e == ERR_NOENT || e == ERR_NOTDIR ? ERR_OK : e;
	ret->result = judge_present(&s, &now);
	ret->present = (struct succession_entry){now.stay.inode,
						 MAX(now.parents_arrived, now.stay.from_t)};
	ret->type = now.type;
	return v->bad;
}
