// SPDX-License-Identifier: MIT
/*
 * changes.c - who changed a name since a given time: see changes.h
 *
 * A name's history is a series of stays: each is the period in which one inode had the name.  A
 * stay begins with a creation, rename or link, and ends with a rename or removal.  The versions
 * that were written in between belong to it.
 */
#include "replica/tree/query/changes.h"
#include "codec/hlc.h"
#include "replica/special/builddir.h"
#include "replica/tree/merge/dirs.h"
#include "replica/tree/merge/place.h"
#include "replica/tree/query/saves.h"
#include "replica/tree/rows.h"
#include "replica/tree/view/arrival.h"
#include "replica/tree/view/thin.h"
#include "replica/tree/yield.h"

#define FIRST_VERSION_MS 60000 /* a first version that comes later is a change of its own */
#define SAVE_RECORDS_MAX 256 /* of one device, from creating a file to renaming it over another */

struct stay {
	struct changes_event start;
	uint64_t until_t; /* UINT64_MAX if it goes on */
	bool is_temporary; /* it is not reported */
};

/* Return true if a record, and therefore each one with a smaller timestamp, is too old. */
static bool precedes(uint64_t t, int64_t time_ms, int64_t since_ms)
{
	return MAX(hlc_ms(t), time_ms) < since_ms;
}

static bool is_wanted(const struct changes_query *q, const struct changes_event *event)
{
	return event->time_ms >= q->since_ms && (!q->selects || q->selects(q->arg, event));
}

static void report(const struct changes_query *q, const struct changes_event *event)
{
	if (is_wanted(q, event))
		q->found(q->arg, event);
}

static void report_version(const struct changes_query *q, const struct stay *s,
			   const struct origin *version)
{
	report(q, &(struct changes_event){.kind = CHANGES_MODIFIED,
					  .type = TYPE_FILE,
					  .inode = s->start.inode,
					  .stamp = {version->t, version->dot.inc},
					  .time_ms = version->time_ms,
					  .is_auxiliary = s->start.is_auxiliary});
}

/* Report a version of a stay, but hold back the oldest one so far in *oldest. */
static void take_version(const struct changes_query *q, const struct stay *s,
			 const struct origin *version, struct origin *oldest)
{
	if (version->t < s->start.stamp.t || version->t >= s->until_t)
		return;
	if (oldest->t)
		report_version(q, s, version->t < oldest->t ? oldest : version);
	if (!oldest->t || version->t < oldest->t)
		*oldest = *version;
}

static void report_versions(struct view *v, const struct changes_query *q, const struct stay *s,
			    const struct inode_row *inode)
{
	struct walk walk = history_versions(s->start.inode, s->until_t);
	struct origin oldest = {.t = 0};
	auto_past old = {0};
	uint64_t unfinished_t = 0;

	for (uint32_t i = 0; i < inode->heads_count; i++)
		take_version(q, s, &inode->heads[i].o, &oldest);
	while (history_versions_next(v, &walk, &old) && old.h.o.t >= s->start.stamp.t &&
	       !precedes(old.h.o.t, old.h.o.time_ms, q->since_ms)) {
		if (saves_is_unfinished(v, &old))
			unfinished_t = old.h.o.t;
		else if (!thin_is_thinned(v, &old))
			take_version(q, s, &old.h.o, &oldest);
		yield_point(v, 1);
	}
	/* old is now the last row that was read, which precedes the stay if any does.  A program
	 * may rename a new file over an old one before it closes the new one. */
	const bool is_creation =
		(s->start.kind == CHANGES_CREATED || s->start.replaces) &&
		(!old.h.o.t || old.h.o.t == oldest.t || old.h.o.t == unfinished_t) &&
		is_wanted(q, &s->start) && inode->born.inc == oldest.dot.inc &&
		oldest.time_ms - inode->made_ms <= FIRST_VERSION_MS;

	if (oldest.t && !is_creation)
		report_version(q, s, &oldest);
}

/* Return true if a new file got the name before its first version, as one from O_TMPFILE does. */
static bool was_named_unwritten(struct view *v, const struct inode_row *inode,
				const struct changes_event *start)
{
	struct walk walk = history_versions(inode->id, start->stamp.t);
	auto_past old = {0};

	if (inode->type != TYPE_FILE || inode->born.inc != start->stamp.inc ||
	    start->time_ms - inode->made_ms > FIRST_VERSION_MS)
		return false;
	for (uint32_t i = 0; i < inode->heads_count; i++)
		if (inode->heads[i].o.t < start->stamp.t)
			return false;
	return !history_versions_next(v, &walk, &old);
}

/* Return true if an entry has a conflict name because of a version.  Nobody gave it that name, so
 * only the version is a change. */
static bool starts_with_version(struct view *v, const struct inode_row *inode,
				const struct changes_event *start)
{
	struct walk walk = history_versions(inode->id, start->stamp.t);
	auto_past old = {0};

	if (start->kind == CHANGES_CREATED)
		return inode_derived(inode->id);
	for (uint32_t i = 0; i < inode->heads_count; i++)
		if (inode->heads[i].o.t == start->stamp.t)
			return true;
	return history_versions_next(v, &walk, &old) && old.h.o.t == start->stamp.t;
}

/* Return true if adoption has made a directory under its interim name, just before a stay. */
static bool was_adopted(struct view *v, const struct past_dir *parent,
			const struct changes_event *start)
{
	struct history_name row;

	for (uint32_t i = 0; start->type == TYPE_DIR && i < parent->count; i++) {
		struct walk walk = history_names(parent->at[i], bytes_text(BUILDDIR_INTERIM_NAME));

		while (history_names_next(v, &walk, &row))
			if (inode_equal(row.inode, start->inode))
				return saves_is_same_instant(row.until.t, start->stamp.t);
	}
	return false;
}

/* Report the start of a stay and its versions. */
static void report_stay(struct view *v, const struct changes_query *q,
			const struct past_dir *parent, struct stay *s)
{
	auto_inode inode = {0};

	if (s->is_temporary)
		return;
	/* A conflict copy has no row.  It is reported as a version of its file. */
	if (!s->start.type ||
	    (!cells_inode(v, s->start.inode, &inode) && !history_inode(v, s->start.inode, &inode)))
		return;
	s->start.kind = CHANGES_ADDED;
	if (saves_is_same_instant(inode.born.t, s->start.stamp.t) ||
	    was_named_unwritten(v, &inode, &s->start) || was_adopted(v, parent, &s->start)) {
		s->start.kind = CHANGES_CREATED;
		s->start.stamp.inc = inode.born.inc;
	}
	if (!starts_with_version(v, &inode, &s->start))
		report(q, &s->start);
	if (s->start.type == TYPE_FILE)
		report_versions(v, q, s, &inode);
}

/* Return true if a stay only continues the one that a row ends.  A file gets another name id in
 * that way when an editor removes its backup (move_inherit()). */
static bool continues(const struct stay *later, const struct history_name *row)
{
	return inode_equal(later->start.inode, row->inode) &&
	       saves_is_same_instant(later->start.stamp.t, row->until.t);
}

/* Return true if a row removes a file from a name that it had already left.  The removal of that
 * backup is recorded under its former name too.  walk is at the row. */
static bool had_left(struct view *v, struct walk walk, const struct history_name *row)
{
	struct history_name earlier;

	return !row->moved && history_names_next(v, &walk, &earlier) && earlier.moved &&
	       inode_equal(earlier.inode, row->inode) && earlier.until.t == row->from_t;
}

/* Return the author of the start of a stay that has ended.  It is known only for a new name. */
static uint64_t author_of_row(const struct history_name *row)
{
	return saves_is_same_instant(row->n.t, row->from_t) ? row->n.inc : 0;
}

static bool is_auxiliary(struct view *v, const struct history_name *row)
{
	return row->type != TYPE_DIR &&
	       saves_is_auxiliary(v, (struct bytes){row->name, row->name_len}, row->inode);
}

static void report_end(struct view *v, const struct changes_query *q,
		       const struct history_name *row, bool is_temporary)
{
	report(q, &(struct changes_event){.kind = row->moved ? CHANGES_MOVED : CHANGES_REMOVED,
					  .type = row->type,
					  .inode = row->inode,
					  .stamp = row->until,
					  .time_ms = row->until_ms,
					  .is_auxiliary = is_auxiliary(v, row),
					  .is_temporary = is_temporary});
}

/* Return true if a stay began with a rename over the entry of a row. */
static bool renames_over(const struct stay *later, const struct history_name *row)
{
	return !row->moved && later->start.type == row->type && row->type != TYPE_DIR &&
	       saves_is_same_instant(row->until.t, later->start.stamp.t);
}

/* Return true if a row ends after the next stay has begun, so that two devices have used the name.
 */
static bool overlaps(const struct stay *later, const struct history_name *row)
{
	return later->start.type && later->start.stamp.t < row->until.t;
}

/* Return true if a file was made during the stay in a row, by the device that has ended it. */
static bool is_made_for_save(struct view *v, struct inode_id id, const struct history_name *row)
{
	auto_inode inode = {0};

	if (id.inc != row->until.inc || inode_equal(id, row->inode))
		return false;
	if (!cells_inode(v, id, &inode) && !history_inode(v, id, &inode))
		return false;
	return inode.born.t >= row->from_t && inode.born.t <= row->until.t;
}

/*
 * Return true if the removal in a row was part of a save by rename, wherever the new file is now.
 * That file has inherited the row's name id.  It either still has it, or has lost it in turn.
 */
static bool has_heir(struct view *v, const struct history_name *row)
{
	struct walk formers = history_formers(row->n);
	struct inode_id id = {.inc = row->until.inc};

	if (row->moved || row->type != TYPE_FILE || !thin_was_saved_over(v, row->inode))
		return false;
	for (uint64_t back = 1; back < MIN(row->until_op, (uint64_t)SAVE_RECORDS_MAX); back++) {
		auto_link link = {0};

		id.op = row->until_op - back;
		if (cells_link(v, id, row->n, &link) && is_made_for_save(v, id, row))
			return true;
	}
	while (history_formers_next(v, &formers, &id)) {
		yield_point(v, 1);
		if (is_made_for_save(v, id, row))
			return true;
	}
	return false;
}

/* Return true if a file only gives up its own name id in a row, because it inherits that of a
 * backup which is being removed (move_inherit()).  walk is at the row. */
static bool inherits(struct view *v, struct walk walk, const struct history_name *row)
{
	struct history_name backup;

	if (row->moved || !history_names_next(v, &walk, &backup))
		return false;
	return backup.until.inc == row->until.inc && !inode_equal(backup.inode, row->inode) &&
	       saves_is_same_instant(backup.until.t, row->until.t) && had_left(v, walk, &backup);
}

/* Report a save by rename that was concurrent with the one whose file has kept the name, and the
 * versions of the file that it has replaced. */
static void report_concurrent_save(struct view *v, const struct changes_query *q,
				   const struct history_name *row)
{
	const struct stay s = {.start = {.type = TYPE_FILE,
					 .inode = row->inode,
					 .stamp.t = row->from_t,
					 .time_ms = row->from_ms,
					 .replaces = true,
					 .is_auxiliary = is_auxiliary(v, row)},
			       .until_t = row->until.t};
	auto_inode inode = {0};

	report(q, &(struct changes_event){.kind = CHANGES_MODIFIED,
					  .type = TYPE_FILE,
					  .inode = row->inode,
					  .stamp = row->until,
					  .time_ms = row->until_ms,
					  .is_auxiliary = s.start.is_auxiliary});
	if (cells_inode(v, row->inode, &inode) || history_inode(v, row->inode, &inode))
		report_versions(v, q, &s, &inode);
}

/* Report the stays that ended in one part of a directory.  *later is the stay that followed them,
 * which is reported once it is known whether it replaced another.  As in past_skip_temporary(),
 * only the stays after the last real use of a name count as temporary. */
static void report_ended(struct view *v, const struct changes_query *q,
			 const struct past_dir *parent, struct walk walk, bool is_in_use,
			 struct stay *later)
{
	uint64_t backup_t = 0; /* of a rename that made a temporary backup */
	struct history_name row;

	while (history_names_next(v, &walk, &row) &&
	       !precedes(row.until.t, row.until_ms, q->since_ms)) {
		yield_point(v, 1);
		/* A file from O_TMPFILE has a name that no user ever sees. */
		if (bytes_prefix((struct bytes){row.name, row.name_len},
				 bytes_text(NAME_UNNAMED_PREFIX)))
			return;
		if (row.type == TYPE_DIR && bytes_equal((struct bytes){row.name, row.name_len},
							bytes_text(BUILDDIR_INTERIM_NAME)))
			continue;
		if (had_left(v, walk, &row)) {
			const bool is_save = saves_is_temporary(v, &row) || has_heir(v, &row);

			backup_t = is_save ? row.from_t : 0;
			continue;
		}
		if (continues(later, &row)) {
			later->start.stamp = (struct stamp){row.from_t, author_of_row(&row)};
			later->start.time_ms = row.from_ms;
			continue;
		}
		if (overlaps(later, &row) && inherits(v, walk, &row))
			continue;
		if (overlaps(later, &row) && (row.until.t == backup_t || has_heir(v, &row))) {
			report_concurrent_save(v, q, &row);
			continue;
		}
		/* The entry outlasted this removal, because another device had changed it. */
		if (inode_equal(later->start.inode, row.inode) &&
		    later->start.stamp.t < row.until.t) {
			report_end(v, q, &row, false);
			continue;
		}
		later->start.replaces = row.until.t == backup_t || renames_over(later, &row);
		const bool is_temporary =
			!is_in_use && !later->start.replaces && saves_is_temporary(v, &row);

		if (later->start.replaces)
			later->start.stamp.inc = row.until.inc;
		else
			report_end(v, q, &row, is_temporary);
		is_in_use |= !is_temporary;
		report_stay(v, q, parent, later);
		*later = (struct stay){.start = {.type = row.type,
						 .inode = row.inode,
						 .stamp = {row.from_t, author_of_row(&row)},
						 .time_ms = row.from_ms,
						 .is_auxiliary = is_auxiliary(v, &row)},
				       .until_t = row.until.t,
				       .is_temporary = is_temporary};
	}
}

/* Return the author of the record that gave a visible entry its name. */
static uint64_t author_of_name(struct view *v, const struct past_dir *dir,
			       const struct past_entry *entry)
{
	auto_showing showing = {0};
	auto_dir row = {0};

	if (entry->type == TYPE_DIR)
		return cells_dir(v, entry->inode, &row) ? arrival_of_dir(v, &row).stamp.inc : 0;
	if (place_lookup(v, dir->at[0], past_name(entry), &showing))
		return 0;
	return arrival_of_entry(v, &showing).stamp.inc;
}

enum err changes_find_delayed(struct view *v, int64_t since_ms, struct delayed *ret)
{
	return delayed_load(v->kv, since_ms, ret);
}

bool changes_may_be_in(const struct map *recent, const struct past_dir *dir)
{
	uint8_t key[INODE_ID_LEN];
	struct bytes value;
	bool found = !recent || dir->count == PAST_PARTS_MAX;

	for (uint32_t i = 0; i < dir->count && !found; i++)
		found = map_get(recent, ids_key(key, dir->at[i]), &value);
	return found;
}

enum err changes_of_name(struct view *v, const struct past_dir *dir, const struct past_entry *entry,
			 const struct changes_query *query)
{
	struct stay later = {.until_t = UINT64_MAX};

	v->bad = ERR_OK;
	if (!entry->ended)
		later.start = (struct changes_event){.type = entry->type,
						     .inode = entry->inode,
						     .stamp.t = entry->from_t,
						     .time_ms = entry->from_ms};
	if (!entry->ended && entry->type != TYPE_DIR)
		later.start.is_auxiliary = saves_is_auxiliary(v, past_name(entry), entry->inode);
	if (!entry->ended && entry->from_ms >= query->since_ms)
		later.start.stamp.inc = author_of_name(v, dir, entry);
	for (uint32_t i = 0; i < dir->count; i++)
		report_ended(v, query, dir, history_names(dir->at[i], past_name(entry)),
			     !entry->ended, &later);
	report_stay(v, query, dir, &later);
	return v->bad;
}

enum err changes_next_removed_dir(struct view *v, const struct past_dir *dir, struct bytes name,
				  int64_t since_ms, struct stamp *before, struct past_dir *ret)
{
	struct stamp latest = {0, 0};
	struct history_name row;

	v->bad = ERR_OK;
	for (uint32_t i = 0; i < dir->count; i++) {
		struct walk walk = history_names(dir->at[i], name);

		while (history_names_next(v, &walk, &row) &&
		       !precedes(row.until.t, row.until_ms, since_ms) &&
		       stamp_compare(row.until, latest) > 0) {
			yield_point(v, 1);
			if (row.type != TYPE_DIR || row.moved ||
			    stamp_compare(row.until, *before) >= 0 || dirs_live(v, row.inode))
				continue;
			latest = row.until;
			*ret = (struct past_dir){.count = 1, .at = {row.inode}};
		}
	}
	*before = latest;
	if (v->bad)
		return v->bad;
	return latest.t ? ERR_OK : ERR_NOENT;
}
