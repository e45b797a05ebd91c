// SPDX-License-Identifier: MIT
/*
 * thin.c - which old versions expire early: see thin.h
 *
 * Two kinds of history rows record facts that are easy to see when a record is applied and hard to
 * find later.  They start with a date and expire like all history rows.
 *
 *	'H' 'b' inode dot	since: this version is a side or the base of a conflict, or an
 *				older version was put back over it
 *	'H' 's' inode		since, writer, struct save: another file was renamed over this one
 *
 * A dot of zeros stands for all versions of the inode.  Neither row depends on whether a conflict
 * is still open, so a replay of the journal leads to the same decisions.
 */
#include "replica/tree/view/thin.h"
#include "codec/hlc.h"
#include "codec/manifest.h"
#include "replica/tree/history/alert_rows.h"
#include "replica/tree/history/history_rows.h"
#include "replica/tree/history/holds.h"
#include "replica/tree/history/spared.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/names.h"
#include "replica/tree/times.h"
#include "replica/tree/view/thin_marks.h"

#define ALL_VERSIONS ((struct dot){0, 0})
#define RENAME_RECORDS_MAX 16 /* the records of one operation have consecutive timestamps */
#define BASE_SEARCH_MAX 1000 /* versions among which the base of a removal is sought */
#define TURN_SEARCH_MAX 1000 /* versions and files among which later turns are sought */

/* The end of a version's life. */
struct ending {
	int64_t since_ms; /* when this device learned of it */
	int64_t time_ms;
	struct stamp by;
};

struct save {
	struct ending end;
	struct inode_id successor;
};

/* ---- state ---- */

static const uint8_t state_key[] = {TABLE_STATE, STATE_THIN};

static bool decode_state(struct bytes encoded, struct thin_state *ret)
{
	struct rd r = rd_of(encoded);

	ret->first_t = rd_u64(&r);
	ret->horizon_ms = (int64_t)rd_u64(&r);
	ret->horizon_t = rd_u64(&r);
	return rd_done(&r) && ret->horizon_ms >= 0;
}

bool thin_get_state(struct view *v, struct thin_state *ret)
{
	struct bytes value;
	const enum err e = kv_get(v->kv, BYTES_OF(state_key), &value);

	if (e && e != ERR_NOENT)
		rows_fail(v, e);
	return !e && decode_state(value, ret);
}

void thin_encode_state(struct wr *w, const struct thin_state *s)
{
	wr_u64(w, s->first_t);
	wr_u64(w, (uint64_t)s->horizon_ms);
	wr_u64(w, s->horizon_t);
}

enum err thin_put_state(struct view *v, struct bytes encoded)
{
	struct thin_state s;

	if (!decode_state(encoded, &s))
		return fail(ERR_DAMAGED);
	return kv_put(v->kv, BYTES_OF(state_key), encoded);
}

/* ---- rows ---- */

static struct rkey row_key(uint8_t kind, struct inode_id inode)
{
	struct rkey k = rows_key(TABLE_HISTORY);

	k.b[k.len++] = kind;
	rows_key_inode(&k, inode);
	return k;
}

static struct rkey conflict_key(struct inode_id inode, struct dot version)
{
	struct rkey k = row_key(ROW_CONFLICT, inode);

	rows_key_u64(&k, version.inc);
	rows_key_u64(&k, version.op);
	return k;
}

static void mark_conflict(struct view *v, const struct record *r, struct inode_id inode,
			  struct dot version)
{
	const struct rkey k = conflict_key(inode, version);
	const int64_t since_ms = MAX(r->wall_ms, v->hooks.now ? v->hooks.now(v->hooks.arg) : 0);

	wr_u64(rows_begin(v, &k), (uint64_t)since_ms);
	rows_end(v);
}

static bool has_conflict_mark(struct view *v, const struct history_version *h)
{
	const struct rkey one = conflict_key(h->inode, h->h.o.dot);
	const struct rkey all = conflict_key(h->inode, ALL_VERSIONS);

	return rows_has(v, &one) || rows_has(v, &all);
}

static void put_save(struct view *v, const struct record *r, struct inode_id replaced,
		     const struct save *s)
{
	const struct rkey k = row_key(ROW_SAVE, replaced);
	struct wr *w = rows_begin(v, &k);

	history_rows_put_head(w, s->end.since_ms, r->dot);
	wr_u64(w, (uint64_t)s->end.time_ms);
	wr_u64(w, s->end.by.t);
	wr_u64(w, s->end.by.inc);
	ids_key_inode(w, s->successor);
	rows_end(v);
}

static bool get_save(struct view *v, struct inode_id replaced, struct save *ret)
{
	const struct rkey k = row_key(ROW_SAVE, replaced);
	struct bytes value;

	if (!rows_peek(v, &k, &value))
		return false;
	struct rd r = rd_of(value);
	(void)history_rows_get_head(&r, &ret->end.since_ms);
	ret->end.time_ms = (int64_t)rd_u64(&r);
	ret->end.by.t = rd_u64(&r);
	ret->end.by.inc = rd_u64(&r);
	ret->successor = ids_rd_key_inode(&r);
	return rd_done(&r);
}

/* ---- records ---- */

/* Return true if a change of one of the file's names is concurrent with o. */
static bool has_concurrent_link(struct view *v, struct inode_id file, const struct origin *o)
{
	struct walk w = cells_links(file);
	auto_link l = {0};

	while (cells_links_next(v, &w, &l))
		for (uint32_t k = 0; k < l.count; k++)
			if (reg_concurrent(v, o, &l.heads[k].o))
				return true;
	return false;
}

static void mark_heads(struct view *v, const struct record *r, const struct inode_row *i)
{
	for (uint32_t k = 0; k < i->heads_count; k++)
		mark_conflict(v, r, i->id, i->heads[k].o.dot);
}

static void note_version(struct view *v, const struct record *r)
{
	auto_inode i = {0};
	uint32_t own = 0;

	if (!cells_inode(v, r->inode, &i))
		return;
	while (own < i.heads_count && dot_compare(i.heads[own].o.dot, r->dot) != 0)
		own++;
	if (own == i.heads_count)
		return;
	const struct origin *o = &i.heads[own].o;
	bool concurrent = has_concurrent_link(v, i.id, o);
	for (uint32_t k = 0; k < i.heads_count && !concurrent; k++)
		concurrent = reg_concurrent(v, o, &i.heads[k].o);
	for (uint32_t k = 0; k < i.gone_count && !concurrent; k++)
		concurrent = reg_concurrent(v, o, &i.gone[k]);
	if (!concurrent)
		return;
	mark_heads(v, r, &i);
	for (uint32_t k = 0; k < MIN(r->content.bases_count, (uint32_t)HISTORY_FOLLOWS_MAX); k++)
		mark_conflict(v, r, i.id, r->content.bases[k]);
}

/* Mark the latest replaced version that the author of o had seen. */
static void mark_last_seen(struct view *v, const struct record *r, const struct origin *o)
{
	struct walk w = history_versions(r->inode, r->t);
	auto_past h = {0};

	for (uint32_t n = 0; n < BASE_SEARCH_MAX && history_versions_next(v, &w, &h); n++) {
		if (reg_saw(v, o, &h.h.o)) {
			mark_conflict(v, r, r->inode, h.h.o.dot);
			return;
		}
	}
}

/*
 * Putting back an older version, as a restore or "resolve --keep base" does, is not a save.  Mark
 * the versions that it has replaced.  An empty one is left out: tar and cp -p replace one for each
 * file.
 */
static void note_older_version(struct view *v, const struct record *r)
{
	struct walk w = history_versions(r->inode, r->t);
	auto_past h = {0};

	for (uint32_t n = 0; n < HISTORY_FOLLOWS_MAX && history_versions_next(v, &w, &h); n++)
		if (dot_compare(h.ender, r->dot) == 0 && h.h.mtime_ns > r->content.mtime_ns &&
		    manifest_size(h.h.content))
			mark_conflict(v, r, r->inode, h.h.o.dot);
}

/* A removal or a rename conflicts with an edit, or with another change of the same name. */
static void note_name_ended(struct view *v, const struct record *r)
{
	auto_inode i = {0};
	auto_link l = {0};
	uint32_t own = 0;

	if (!cells_inode(v, r->inode, &i) || i.type != TYPE_FILE ||
	    !cells_link(v, r->inode, r->link.name, &l))
		return;
	while (own < l.count && dot_compare(l.heads[own].o.dot, r->dot) != 0)
		own++;
	if (own == l.count)
		return;
	const struct origin *o = &l.heads[own].o;
	bool edited = false;
	for (uint32_t k = 0; k < i.heads_count && !edited; k++)
		edited = reg_concurrent(v, o, &i.heads[k].o);
	if (edited || l.count > 1)
		mark_heads(v, r, &i);
	if (edited)
		mark_last_seen(v, r, o);
}

/* Return true if a file was removed from a conflict name. */
static bool had_conflict_name(struct view *v, struct inode_id file)
{
	struct walk w = cells_links(file);
	auto_link l = {0};

	while (cells_links_next(v, &w, &l))
		for (uint32_t k = 0; k < l.count; k++)
			if (l.heads[k].has_prev && names_is_dated(l.heads[k].prev.name))
				return true;
	return false;
}

/*
 * A rename over a file removes that file's name and then gives its name id to the renamed file.
 * That is a save if the renamed file is the newer one.  Otherwise it counts as a deletion, and so
 * it does if it resolves a conflict.
 */
static void note_name_taken(struct view *v, const struct record *r)
{
	struct walk w = history_names_until(r->link.place.parent, r->link.place.name, r->t);
	struct history_name old;
	auto_inode i = {0};
	struct save other;

	do {
		if (!history_names_next(v, &w, &old) || old.until.t + RENAME_RECORDS_MAX < r->t)
			return;
	} while (old.until.inc != r->dot.inc);
	if (old.moved || old.type != TYPE_FILE || name_id_compare(old.n, r->link.name) != 0 ||
	    inode_equal(old.inode, r->inode) || !cells_inode(v, r->inode, &i) ||
	    i.born.t < old.from_t || had_conflict_name(v, r->inode))
		return;
	if (get_save(v, old.inode, &other)) { /* two devices replaced the same file */
		mark_conflict(v, r, other.successor, ALL_VERSIONS);
		mark_conflict(v, r, r->inode, ALL_VERSIONS);
	}
	put_save(v, r, old.inode,
		 &(struct save){.end = {old.since_ms, old.until_ms, old.until},
				.successor = r->inode});
}

void thin_note(struct view *v, const struct record *r)
{
	if (r->kind == REC_CONTENT && r->content.bases_count && !r->content.dropped) {
		note_version(v, r);
		if (r->content.mtime_ns / 1000000 < r->wall_ms)
			note_older_version(v, r);
	}
	if (r->kind != REC_LINK || r->link.pinned)
		return;
	if (r->link.has_prev)
		note_name_ended(v, r);
	else if (r->link.has_place && r->link.name.t < r->t)
		note_name_taken(v, r);
}

/* ---- the schedule ---- */

/* Find how a version ended.  Returns false unless a later save replaced it. */
static bool find_ending(struct view *v, const struct history_version *h, struct ending *ret)
{
	auto_inode i = {0};
	struct place_row name;
	struct save save;

	if (h->end == HISTORY_REPLACED) {
		*ret = (struct ending){h->since_ms, h->until_ms, {h->until_t, h->by}};
		return true;
	}
	if ((h->end && h->end != HISTORY_GONE) || !get_save(v, h->inode, &save))
		return false;
	if (cells_inode(v, h->inode, &i) ? reg_anchor(v, &i, &name)
					 : !history_inode(v, h->inode, &i))
		return false;
	*ret = save.end;
	return i.changed_t <= save.end.by.t; /* or it lived on under another name */
}

/* Return true if the schedule keeps a version of this age that lived from from_ms to its end. */
static bool is_scheduled(int64_t from_ms, const struct ending *end, int64_t horizon_ms)
{
	const int64_t ended_ms = MAX(end->since_ms, end->time_ms);

	if (ended_ms > horizon_ms - THIN_HOURLY_AFTER_MS || from_ms < TIMES_EARLIEST_MS)
		return true;
	if (from_ms > end->time_ms) /* two clocks disagreed, so it lived at no instant */
		return from_ms > horizon_ms - THIN_HOURLY_AFTER_MS;
	const bool daily = ended_ms <= horizon_ms - THIN_DAILY_AFTER_MS;
	return thin_round_down(end->time_ms - 1, daily ? DAY_MS : HOUR_MS) >= from_ms;
}

/* Count the replaced versions of an inode after the timestamp t, up to THIN_LAST_VERSIONS.  Empty
 * ones do not count, because many programs truncate a file before each save. */
static uint32_t count_replaced_after(struct view *v, struct inode_id inode, uint64_t t)
{
	struct walk w = history_versions(inode, UINT64_MAX);
	auto_past h = {0};
	uint32_t count = 0;

	for (uint32_t rows = 0; count < THIN_LAST_VERSIONS && rows < 10 * THIN_LAST_VERSIONS;
	     rows++) {
		if (!history_versions_next(v, &w, &h) || h.h.o.t <= t)
			return count;
		count += h.end == HISTORY_REPLACED && manifest_size(h.h.content);
	}
	return THIN_LAST_VERSIONS;
}

/* Return true if a version is one of the last of its file, also across saves by rename. */
static bool is_among_last(struct view *v, const struct history_version *h)
{
	/* The last version of each inode is not a replaced one. */
	uint32_t later = count_replaced_after(v, h->inode, h->h.o.t) + (h->end == HISTORY_REPLACED);
	struct save save = {.successor = h->inode};

	while (later <= THIN_LAST_VERSIONS && get_save(v, save.successor, &save))
		later += 1 + count_replaced_after(v, save.successor, save.end.by.t);
	return later <= THIN_LAST_VERSIONS;
}

/* Return true unless the writer that ended a version is known to be the device that wrote it. */
static bool is_turn(struct view *v, const struct origin *version, uint64_t ender)
{
	struct device_id author, successor;

	if (ender == version->dot.inc)
		return false;
	if (!v->hooks.author || !v->hooks.author(v->hooks.arg, version->dot.inc, &author) ||
	    !v->hooks.author(v->hooks.arg, ender, &successor))
		return true;
	return !device_equal(&author, &successor);
}

struct turns { /* of one file, with timestamps in (after_t, until_t] */
	uint64_t after_t, until_t;
	uint32_t count, looks;
	uint64_t bytes;
};

static bool is_over_limit(const struct turns *turns)
{
	if (turns->count < THIN_TURNS_MIN)
		return false;
	return turns->count >= THIN_TURNS_MAX || turns->bytes >= THIN_TURNS_BYTES;
}

static bool may_search_on(struct turns *turns)
{
	return !is_over_limit(turns) && turns->looks++ < TURN_SEARCH_MAX;
}

static void count_turn(struct view *v, struct turns *turns, const struct head *h, uint64_t ender)
{
	if (h->o.t <= turns->after_t || h->o.t > turns->until_t || !is_turn(v, &h->o, ender))
		return;
	turns->count++;
	turns->bytes += MIN(manifest_size(h->content), THIN_TURNS_BYTES);
}

/* Count the turns of one inode.  save is the rename over it, or NULL. */
static void count_turns_of(struct view *v, struct turns *turns, struct inode_id inode,
			   const struct save *save)
{
	struct walk w = history_versions(inode, turns->until_t);
	auto_inode i = {0};
	auto_past h = {0};

	if (save && cells_inode(v, inode, &i) && i.heads_count)
		count_turn(v, turns, &i.heads[0], save->end.by.inc);
	while (history_versions_next(v, &w, &h) && h.h.o.t > turns->after_t &&
	       may_search_on(turns)) {
		if (h.end == HISTORY_REPLACED)
			count_turn(v, turns, &h.h, h.by);
		else if (h.end == HISTORY_GONE && save && !i.heads_count)
			count_turn(v, turns, &h.h, save->end.by.inc);
	}
}

/* Return true if a version is one of the last turns of its day.  Those stay, so the result does not
 * change when other versions are thinned. */
static bool is_kept_turn(struct view *v, const struct history_version *h, const struct ending *end)
{
	const int64_t day_ms = thin_round_down(hlc_ms(h->h.o.t), DAY_MS);
	struct turns later = {.after_t = h->h.o.t, .until_t = hlc_last_of_ms(day_ms + DAY_MS - 1)};
	struct inode_id inode = h->inode;

	if (!is_turn(v, &h->h.o, end->by.inc))
		return false;
	while (may_search_on(&later)) {
		struct save save;
		const bool was_saved_over = get_save(v, inode, &save);

		count_turns_of(v, &later, inode, was_saved_over ? &save : NULL);
		if (!was_saved_over || save.end.by.t > later.until_t)
			break;
		inode = save.successor;
	}
	return !is_over_limit(&later);
}

static bool is_dropped(struct view *v, const struct history_version *h, const struct thin_state *s)
{
	struct ending end;

	if (h->h.o.t <= s->first_t || !find_ending(v, h, &end) || end.by.t > s->horizon_t ||
	    is_scheduled(h->h.o.time_ms, &end, s->horizon_ms))
		return false;
	if (holds_cover_stored(v, h->ender, end.since_ms))
		return false;
	return !is_among_last(v, h) && !spared_has(v, h->inode, &h->h.o.dot) &&
	       !has_conflict_mark(v, h) && !history_was_copy(v, h) &&
	       !alert_rows_protects(v, h->inode, end.by) && !is_kept_turn(v, h, &end) && !v->bad;
}

static bool is_dropped_at(struct view *v, const struct history_version *h, int64_t time_ms)
{
	struct thin_state s;

	if (!thin_get_state(v, &s))
		return false;
	s.horizon_ms = thin_round_down(time_ms, HOUR_MS);
	s.horizon_t = UINT64_MAX;
	return is_dropped(v, h, &s);
}

enum thin_outlook thin_outlook(struct view *v, const struct history_version *h, int64_t now_ms,
			       uint64_t *ret_end_t)
{
	struct ending end;

	if (!is_dropped_at(v, h, now_ms + THIN_DAILY_AFTER_MS + HOUR_MS) ||
	    !find_ending(v, h, &end))
		return THIN_STAYS;
	const int64_t last_hour_ms = thin_round_down(end.time_ms - 1, HOUR_MS);

	*ret_end_t = end.by.t;
	if (last_hour_ms >= h->h.o.time_ms && last_hour_ms > now_ms - DAY_MS)
		return THIN_GOES_HOURLY;
	return THIN_GOES;
}

bool thin_was_early(struct view *v, const struct history_version *h)
{
	const uint64_t marked_t = thin_marks_find(v, h->h.o.dot);
	auto_inode i = {0};
	struct place_row name;

	if (!marked_t)
		return false;
	if (h->end == HISTORY_REPLACED)
		return h->until_t <= marked_t;
	/* The row of the save is not used, because it may expire before the removed file does. */
	if (cells_inode(v, h->inode, &i) ? reg_anchor(v, &i, &name)
					 : !history_inode(v, h->inode, &i))
		return false;
	return i.changed_t <= marked_t;
}

/* Other reasons to stay no longer count for a marked version, because its blocks may be gone. */
static bool is_marked(struct view *v, const struct history_version *h)
{
	return thin_was_early(v, h) && !spared_has(v, h->inode, &h->h.o.dot) && !v->bad;
}

bool thin_is_due(struct view *v, const struct history_version *h, int64_t now_ms)
{
	return is_dropped_at(v, h, now_ms) || is_marked(v, h);
}

bool thin_is_thinned(struct view *v, const struct history_version *h)
{
	struct thin_state s;

	return (thin_get_state(v, &s) && s.horizon_ms && is_dropped(v, h, &s)) || is_marked(v, h);
}

bool thin_successor(struct view *v, struct inode_id inode, struct inode_id *ret)
{
	struct save save;

	/* It may have lived on under another name. */
	if (!get_save(v, inode, &save) || reg_live_name(v, inode, NULL))
		return false;
	*ret = save.successor;
	return true;
}

bool thin_was_saved_over(struct view *v, struct inode_id inode)
{
	struct save save;

	return get_save(v, inode, &save);
}

void thin_find_save(struct view *v, struct inode_id inode, struct stamp *record, int64_t *time_ms)
{
	struct save save;

	if (!get_save(v, inode, &save))
		return;
	*record = save.end.by;
	*time_ms = save.end.time_ms;
}

bool thin_may_affect(struct view *v, int64_t time_ms)
{
	struct thin_state s;

	if (time_ms % DAY_MS != 0 && time_ms <= thin_marks_latest_ms(v))
		return true;
	if (!thin_get_state(v, &s) || time_ms >= s.horizon_ms - THIN_HOURLY_AFTER_MS)
		return false;
	const bool daily = time_ms < s.horizon_ms - THIN_DAILY_AFTER_MS;
	return time_ms % (daily ? DAY_MS : HOUR_MS) != 0;
}
