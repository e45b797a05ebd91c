// SPDX-License-Identifier: MIT
/*
 * saves.c - recognize the steps of a save in the history: see saves.h
 *
 * Programs save in three ways:
 *
 *	in place	Truncate the file and write it.
 *	by rename	Write a temporary file and rename it over the old one.
 *	with a backup	Rename the old file, write a new one, and remove the old one.
 *
 * Each way leaves unfinished versions if the program pauses, or writes for half a minute.
 *
 * In doubt, a version counts as a save and a removal as a deletion.  A row too many hides nothing.
 */
#include "replica/tree/query/saves.h"
#include "codec/hlc.h"
#include "codec/manifest.h"
#include "codec/save_mark.h"
#include "replica/special/toolfile.h"
#include "replica/tree/merge/link_summary.h"
#include "replica/tree/merge/place.h"
#include "replica/tree/names.h"
#include "replica/tree/rows.h"
#include "replica/tree/times.h"
#include "replica/tree/view/thin.h"
#include "replica/tree/yield.h"
#include <stdlib.h>

#define IDLE_MS 1900 /* an open file gets a version after two idle seconds */
#define OUTPUT_BUFFER_BYTES 4096
#define PAUSES_MAX 32 /* of a save without marks */

static bool find_inode(struct view *v, struct inode_id id, struct inode_row *ret)
{
	return cells_inode(v, id, ret) || history_inode(v, id, ret);
}

static bool is_shown(struct view *v, struct inode_id id)
{
	auto_showing s = {0};

	return place_find(v, id, &s) == ERR_OK;
}

/* Find the latest version of a file with a timestamp up to t. */
static bool find_version(struct view *v, struct inode_id file, uint64_t t,
			 struct history_version *ret)
{
	struct walk w = history_versions(file, t);
	auto_inode i = {0};

	if (!cells_inode(v, file, &i) || !i.heads_count || i.heads[0].o.t > t)
		return history_versions_next(v, &w, ret);
	history_head(v, &i, 0, ret);
	return true;
}

/* ---- versions ---- */

/* Return true if a version was committed a while after its last write.  A close commits at once. */
static bool follows_pause(const struct history_version *h)
{
	const int64_t delay_ms = hlc_ms(h->h.o.t) - h->h.mtime_ns / 1000000;

	return delay_ms >= IDLE_MS && delay_ms <= SAVES_STEP_MS;
}

/* Return true if a version was committed because its program paused. */
static bool was_left_open(struct view *v, const struct history_version *h)
{
	auto_past previous = {0};

	if (save_mark_has(h->h.o.t, SAVE_MARK_OPEN))
		return true;
	if (!follows_pause(h))
		return false;
	/* A restored version has an old modification time too. */
	return !find_version(v, h->inode, h->h.o.t - 1, &previous) ||
	       previous.h.mtime_ns <= h->h.mtime_ns;
}

enum extension { EXTENDS_NOT, EXTENDS_MAYBE, EXTENDS };

/* Tell from the manifests whether the second file is the first with bytes appended. */
static enum extension extension_of(struct bytes first, struct bytes second)
{
	struct manifest a, b;

	if (manifest_decode(first, &a) || manifest_decode(second, &b))
		return EXTENDS_NOT;
	if (a.size >= b.size)
		return EXTENDS_NOT;
	if (a.is_inline && b.is_inline)
		return bytes_prefix(b.data, a.data) ? EXTENDS : EXTENDS_NOT;
	/* A single chunk cannot be compared, but buffered output pauses after whole buffers. */
	if (!a.is_inline && a.count == 1)
		return a.size % OUTPUT_BUFFER_BYTES == 0 ? EXTENDS_MAYBE : EXTENDS_NOT;
	if (a.is_inline || b.is_inline) /* bytes cannot be compared with chunks */
		return EXTENDS_MAYBE;
	if (a.depth != b.depth) /* nor can different levels of the chunk trees */
		return EXTENDS_MAYBE;
	for (uint32_t k = 0; k + 1 < a.count; k++)
		if (k == b.count || memcmp(&a.at[k].id, &b.at[k].id, sizeof(a.at[k].id)) != 0)
			return EXTENDS_NOT;
	return EXTENDS;
}

/* Return true if next has brought back the version before h, as "restore" does. */
static bool was_undone(struct view *v, const struct history_version *h, const struct head *next)
{
	auto_past previous = {0};

	if (next->mtime_ns >= h->h.mtime_ns) /* a restore also brings back the old time */
		return false;
	if (!find_version(v, h->inode, h->h.o.t - 1, &previous))
		return false;
	return manifest_equal(previous.h.content, next->content);
}

static bool was_brief(const struct history_version *h)
{
	return h->until_ms - h->h.o.time_ms <= SAVES_STEP_MS;
}

/* Return true if the times of a version suggest that its program was still writing. */
static bool looks_interrupted(struct view *v, const struct history_version *h)
{
	assert(h->end == HISTORY_REPLACED);

	/* A command may take hours for its first byte, and some programs close the empty file. */
	if (manifest_size(h->h.content) == 0)
		return was_brief(h) || was_left_open(v, h);
	/* A program that keeps its document open also pauses after each complete save. */
	return was_brief(h) && was_left_open(v, h);
}

/* Return true if a version seems to belong to a log: its program has only added to a finished
 * file, or has paused too often for a save. */
static bool looks_like_log(struct view *v, const struct history_version *h)
{
	struct walk w = history_versions(h->inode, h->h.o.t - 1);
	auto_past even = {0};
	auto_past odd = {0};

	for (uint32_t pauses = 0; pauses < PAUSES_MAX; pauses++) {
		struct history_version *earlier = pauses % 2 ? &odd : &even;

		if (!history_versions_next(v, &w, earlier) || !manifest_size(earlier->h.content))
			return false;
		const enum extension extension = extension_of(earlier->h.content, h->h.content);

		if (extension == EXTENDS_NOT) /* the program has truncated the file */
			return false;
		if (!follows_pause(earlier) || !was_brief(earlier))
			return extension == EXTENDS;
		h = earlier;
	}
	return true;
}

/* Judge a version without a mark by its times and sizes.  This finds only writers that pause. */
static bool looks_unfinished(struct view *v, const struct history_version *h)
{
	auto_past next = {0};

	if (h->by != h->h.o.dot.inc) /* another device has replaced it */
		return false;
	if (!looks_interrupted(v, h))
		return false;
	if (!find_version(v, h->inode, h->until_t, &next))
		return false;
	if (dot_compare(next.h.o.dot, h->ender) != 0) /* its real successor is gone */
		return false;
	if (extension_of(h->h.content, next.h.content) == EXTENDS_NOT)
		return false;
	return !was_undone(v, h, &next.h) && !looks_like_log(v, h);
}

bool saves_is_unfinished(struct view *v, const struct history_version *h)
{
	const uint64_t t = h->h.o.t;

	if (save_mark_has(t, SAVE_MARK_OPEN | SAVE_MARK_INTERRUPTED))
		return true;
	if (h->end != HISTORY_REPLACED)
		return false;
	/* STORED(0.5.0): releases before 0.6.0 set no marks, and an empty file may be closed before
	 * its save. */
	if (!save_mark_is_present(t) || !manifest_size(h->h.content))
		return looks_unfinished(v, h);
	/* A writer may close the file without writing more.  Only the next version tells. */
	return save_mark_has(t, SAVE_MARK_OPEN) && save_mark_has(h->until_t, SAVE_MARK_CONTINUES);
}

/* ---- names ---- */

static bool is_merge_result(struct bytes name)
{
	for (struct bytes rest = name; rest.len; rest.at++, rest.len--)
		if (bytes_prefix(rest, bytes_text(SAVES_MERGING)))
			return names_is_dated(name);
	return false;
}

bool saves_is_auxiliary(struct view *v, struct bytes name, struct inode_id inode)
{
	const struct toolfile *known =
		toolfile_find(name, TOOLFILE_SCRATCH | TOOLFILE_OFFICE_LOCK | TOOLFILE_LISTING);
	auto_past last = {0};

	if (!known)
		return is_merge_result(name);
	if (!find_version(v, inode, UINT64_MAX, &last)) /* only the name is left to judge by */
		return true;
	return manifest_size(last.h.content) <= known->max_size;
}

/* Return true if a file still had a name after the removal in a row. */
static bool has_outlived(struct view *v, const struct history_name *row)
{
	if (is_shown(v, row->inode))
		return true;
	const struct dot last = history_last_removal(v, row->inode);

	if (!last.inc) /* no removal is known */
		return false;
	return last.inc != row->until.inc || last.op > row->until_op;
}

/* Return true if the removal in a row has completed a save (move_inherit()). */
static bool is_backup(struct view *v, const struct history_name *row)
{
	struct stamp save = {0, 0};
	int64_t time_ms;

	thin_find_save(v, row->inode, &save, &time_ms);
	return stamp_compare(save, row->until) == 0;
}

bool saves_is_temporary(struct view *v, const struct history_name *row)
{
	auto_inode i = {0};

	if (row->moved)
		return false;
	if (row->type == TYPE_DIR)
		return false;
	if (row->until_ms - row->from_ms > SAVES_STEP_MS)
		return false;
	if (names_is_dated((struct bytes){row->name, row->name_len})) /* a conflict was resolved */
		return false;
	if (!find_inode(v, row->inode, &i))
		return false;
	if (!has_outlived(v, row))
		return is_backup(v, row);
	if (i.born.inc != row->until.inc) /* another device has created it */
		return false;
	return row->until_ms - i.made_ms <= SAVES_STEP_MS;
}

/* ---- predecessors ---- */

/* Find when a file was removed.  Once it is collected, that is known exactly only for a save. */
static bool find_removal(struct view *v, struct inode_id file, struct saves_predecessor *ret)
{
	auto_inode i = {0};

	if (!find_inode(v, file, &i) || i.type != TYPE_FILE)
		return false;
	if (is_shown(v, file))
		return false;
	const struct link_totals names = link_summary_get(v, file);

	times_touch(&i, names.t, names.wall_ms);
	*ret = (struct saves_predecessor){
		file, {i.changed_t, history_last_removal(v, file).inc}, i.wall_ms};
	thin_find_save(v, file, &ret->until, &ret->until_ms);
	return true;
}

static int latest_first(const void *a, const void *b)
{
	const struct saves_predecessor *x = a, *y = b;

	return stamp_compare(y->until, x->until);
}

void saves_list_predecessors(struct view *v, struct name_id n, struct inode_id heir,
			     uint64_t before_t, struct saves_predecessors *ret)
{
	struct walk w = history_formers(n);
	struct inode_id id;

	assert(!ret->count);
	while (history_formers_next(v, &w, &id)) {
		struct saves_predecessor file;

		yield_point(v, 1);
		if (inode_equal(id, heir))
			continue;
		if (!find_removal(v, id, &file) || file.until.t >= before_t)
			continue;
		struct saves_predecessor *at =
			rows_grow(v, ret->at, ret->count, &ret->room, sizeof(*at));

		if (!at)
			break;
		ret->at = at;
		at[ret->count++] = file;
	}
	if (ret->count)
		qsort(ret->at, ret->count, sizeof(*ret->at), latest_first);
}
