// SPDX-License-Identifier: MIT
/*
 * recent.c - which directories have changed recently: see recent.h
 *
 * The table is in memory, so that a record writes no row for it.  A record may move a file with
 * later versions into a directory, so the directory gets the latest time of all records so far, not
 * that of the record.
 *
 * I1  no change of a name in a directory, or of the file under it, is dated after the directory's
 *     time in the table, or after start_ms if it has none
 */
#include "replica/tree/merge/recent.h"
#include "codec/hlc.h"
#include "replica/tree/merge/dirs.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/rows.h"
#include "replica/tree/times.h"
#include "replica/tree/yield.h"

void recent_stop(struct view *v)
{
	map_free(v->recent.dirs);
	v->recent.dirs = NULL;
}

void recent_start(struct view *v, int64_t latest_ms)
{
	recent_stop(v);
	v->recent.dirs = map_new();
	v->recent.start_ms = v->recent.latest_ms = latest_ms;
}

static void set_time(struct view *v, struct inode_id dir, int64_t time_ms)
{
	uint8_t key[INODE_ID_LEN], value[8];

	memcpy(value, &time_ms, sizeof(value));
	if (v->recent.dirs && (map_count(v->recent.dirs) == RECENT_DIRS_MAX ||
			       map_put(v->recent.dirs, ids_key(key, dir), BYTES_OF(value))))
		recent_start(v, v->recent.latest_ms);
}

static void note_dir(struct view *v, struct inode_id dir)
{
	set_time(v, dir, v->recent.latest_ms);
}

void recent_note(struct view *v, const struct record *r)
{
	if (!v->recent.dirs)
		return;
	const int64_t time_ms = times_of_record(v, r);
	struct walk w = cells_live_links(v, r->inode);
	struct inode_id parent;
	auto_link l = {0};

	v->recent.latest_ms = MAX(v->recent.latest_ms, MAX(time_ms, hlc_ms(r->t)));
	for (uint32_t k = 0; k < v->touched.count; k++)
		note_dir(v, v->touched.at[k].parent);
	if (r->kind == REC_LINK && r->link.has_prev)
		note_dir(v, r->link.prev.parent);
	if (r->kind == REC_LINK && dirs_parent(v, r->inode, &parent))
		note_dir(v, parent);
	while (r->kind == REC_CONTENT && cells_links_next(v, &w, &l)) {
		const int32_t placed = reg_placed(&l);

		if (placed >= 0)
			note_dir(v, l.heads[placed].place.parent);
	}
}

static void add_with_ancestors(struct view *v, struct map *set, struct inode_id dir)
{
	uint8_t key[INODE_ID_LEN];
	struct bytes none = {key, 0};

	while (!map_get(set, ids_key(key, dir), &none)) {
		rows_fail(v, map_put(set, BYTES_OF(key), none));
		if (!dirs_parent(v, dir, &dir))
			return;
	}
}

static bool is_tracked_since(const struct view *v, int64_t since_ms)
{
	return v->recent.dirs && since_ms > v->recent.start_ms;
}

/* Fill the set of recent_dirs().  Returns false if the table does not reach back to since_ms. */
static bool add_changed(struct view *v, int64_t since_ms, struct map *set)
{
	uint8_t last[INODE_ID_LEN];
	struct bytes key = bytes_text(""), value;

	/* At a yield point, tracking may stop or start again. */
	while (is_tracked_since(v, since_ms)) {
		if (!map_next(v->recent.dirs, key, true, &key, &value))
			return true;
		struct rd id = rd_of(key);
		const struct inode_id dir = ids_rd_key_inode(&id);
		int64_t time_ms;

		memcpy(&time_ms, value.at, sizeof(time_ms));
		if (time_ms >= since_ms)
			add_with_ancestors(v, set, dir);
		key = ids_key(last, dir);
		yield_point(v, 1);
	}
	return false;
}

struct map *recent_dirs(struct view *v, int64_t since_ms)
{
	struct map *set = map_new();

	v->bad = ERR_OK;
	if (set && add_changed(v, since_ms, set) && !v->bad)
		return set;
	map_free(set);
	return NULL;
}

/* The bytes are start_ms and latest_ms, and then the key and the time of each directory. */
bool recent_encode(const struct view *v, struct wr *to)
{
	struct bytes key = bytes_text(""), value;

	if (!v->recent.dirs)
		return false;
	wr_u64(to, (uint64_t)v->recent.start_ms);
	wr_u64(to, (uint64_t)v->recent.latest_ms);
	while (map_next(v->recent.dirs, key, true, &key, &value)) {
		uint64_t time_ms;

		memcpy(&time_ms, value.at, sizeof(time_ms));
		wr_bytes(to, key);
		wr_u64(to, time_ms);
	}
	return !to->bad;
}

bool recent_decode(struct view *v, struct bytes from)
{
	struct rd r = rd_of(from);

	recent_start(v, (int64_t)rd_u64(&r));
	v->recent.latest_ms = (int64_t)rd_u64(&r);
	while (!r.bad && rd_left(&r)) {
		const struct inode_id dir = ids_rd_key_inode(&r);

		set_time(v, dir, (int64_t)rd_u64(&r));
	}
	if (r.bad)
		recent_stop(v);
	return v->recent.dirs != NULL;
}
