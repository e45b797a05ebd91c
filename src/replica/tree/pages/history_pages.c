// SPDX-License-Identifier: MIT
/*
 * history_pages.c - the retained history in a portable format: see history_pages.h
 *
 * An export first makes the rows that the tombstones would leave if they were collected now, and
 * then reads the history itself.  In this order, it misses no inode that is collected meanwhile.
 *
 * The registers have precedence over imported rows.  An import leaves out what they hold, because
 * the view writes those rows itself when the version ends or the inode is collected.
 *
 * I1  No version is both a head and a row of the history.  For a version that is imported before
 *     its record arrives, history.c deletes the row then.
 * I2  A version that refers to blocks is exported whatever its age.  The importer may have the last
 *     copy of those blocks, and only its collector can tell whether a later version needs them.
 */
#include "replica/tree/pages/history_pages.h"
#include "codec/manifest.h"
#include "replica/tree/history/alert_rows.h"
#include "replica/tree/history/history.h"
#include "replica/tree/history/history_purge.h"
#include "replica/tree/history/history_rows.h"
#include "replica/tree/history/holds.h"
#include "replica/tree/history/spared.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/pages/history_item.h"
#include "replica/tree/view/thin.h"

#define UNTIL_IF_DROPPED 0 /* as until_t of HISTORY_GONE: only for a tree without the inode */

struct exporter {
	struct view *v;
	const struct history_filter *filter;
	struct page *page;
	struct purge_state purges;
};

/* ---- export ---- */

static bool is_covered(const struct exporter *x, struct dot record)
{
	return record.op != 0 && (!x->filter->wants || x->filter->wants(x->filter->arg, record));
}

static bool wants(const struct exporter *x, struct dot ender)
{
	return x->filter->wants_all ? ender.op != 0 : is_covered(x, ender);
}

static bool refers_to_blocks(const struct head *version)
{
	struct manifest root;

	return !manifest_decode(version->content, &root) && !root.is_inline;
}

static bool protects_blocks(struct view *v, const struct rkey *key, struct bytes value) /* I2 */
{
	struct history_version version;

	return key->b[1] == ROW_VERSION && history_read_version(v, key, value, &version) &&
	       refers_to_blocks(&version.h);
}

static bool is_thinned_inline(struct view *v, const struct rkey *key, struct bytes value)
{
	struct history_version version;

	return key->b[1] == ROW_VERSION && history_read_version(v, key, value, &version) &&
	       !refers_to_blocks(&version.h) && thin_is_thinned(v, &version);
}

int64_t history_pages_date(const struct history_filter *filter, int64_t date_ms)
{
	return date_ms > 0 && date_ms < INT64_MAX - filter->lead_ms ? date_ms + filter->lead_ms
								    : date_ms;
}

/* Put a row, which begins with its date, with that date on the receiver's clock. */
static void put_redated(struct exporter *x, const struct rkey *key, struct bytes value)
{
	struct rd row = rd_of(value);
	auto_wr redated = {0};

	wr_u64(&redated, (uint64_t)history_pages_date(x->filter, (int64_t)rd_u64(&row)));
	wr_bytes(&redated, rd_bytes(&row, rd_left(&row)));
	if (redated.bad)
		rows_fail(x->v, fail(ERR_NOMEM));
	else
		history_item_put(x->page, key, wr_view(&redated));
}

/* Every row that is exported passes through here. */
static void put_item(void *exporter, const struct rkey *key, struct bytes value)
{
	struct exporter *x = exporter;

	if (x->purges.has_missed || history_purge_has_row(x->v, x->purges.list, key, value) ||
	    (!x->filter->keeps_thinned && is_thinned_inline(x->v, key, value)))
		return;
	if (x->filter->lead_ms)
		put_redated(x, key, value);
	else
		history_item_put(x->page, key, value);
}

/* Return true if the base has the bundle of a version, but has skipped its record.  No replay
 * brings that version back. */
static bool is_skipped_by_base(const struct exporter *x, const struct origin *version)
{
	if (!x->filter->cut || is_covered(x, version->dot))
		return false;
	const struct where in = reg_bundle_of(x->v, version);

	return in.seq && in.seq <= vector_get(x->filter->cut, in.inc);
}

/* Read the row of such a version.  It may have been applied here, to a revived file. */
static bool read_skipped(const struct exporter *x, const struct rkey *key, struct bytes value,
			 struct history_version *ret)
{
	return key->b[1] == ROW_VERSION && history_read_version(x->v, key, value, ret) &&
	       is_skipped_by_base(x, &ret->h.o) &&
	       (history_is_skipped(ret) || !history_is_lost(x->v, ret->h.o.dot));
}

static void put_row(void *exporter, const struct rkey *key, struct bytes value)
{
	struct exporter *x = exporter;
	struct history_version version;

	if (!read_skipped(x, key, value, &version)) {
		put_item(x, key, value);
		return;
	}
	history_end_as_skipped(&version);
	history_put_version(x->v, &version, &(struct history_sink){put_item, x});
}

/* A checkpoint may have dropped a file whose removal it covers, whatever else has removed it.  If
 * all link records of a file were skipped, a version is used in place of the removal. */
static bool wants_a_removal(const struct exporter *x, const struct inode_row *i)
{
	struct walk w = cells_links(i->id);
	auto_link l = {0};

	for (uint32_t k = 0; k < i->heads_count && !rows_any(x->v, &w.prefix); k++)
		if (wants(x, i->heads[k].o.dot))
			return true;
	while (cells_links_next(x->v, &w, &l))
		for (uint32_t k = 0; k < l.count; k++)
			if (wants(x, l.heads[k].o.dot))
				return true;
	return false;
}

static bool is_deleted(struct view *v, const struct inode_row *i)
{
	struct dir_glance dir;
	struct place_row place;

	if (i->type == TYPE_DIR)
		return cells_glance(v, i->id, &dir) && !dir.live;
	return i->listed && !reg_anchor(v, i, &place);
}

/* Read an inode.  Return true if it is deleted, and the filter wants it. */
static bool find_tombstone(const struct exporter *x, struct inode_id id, struct inode_row *ret,
			   struct history_version *ret_removal)
{
	if (!cells_inode(x->v, id, ret) || !is_deleted(x->v, ret) || !wants_a_removal(x, ret))
		return false;
	history_removal(x->v, ret, ret_removal);
	for (uint32_t k = 0; k < ret->heads_count; k++)
		if (refers_to_blocks(&ret->heads[k]))
			return true; /* I2 */
	if (holds_cover_stored(x->v, ret_removal->ender, ret_removal->since_ms))
		return true;
	return ret_removal->since_ms >= x->filter->cutoff_ms || spared_has(x->v, id, NULL) ||
	       alert_rows_protects(x->v, id, (struct stamp){0, 0});
}

static void put_tombstone(struct exporter *x, struct inode_id id, bool is_dir)
{
	const struct history_sink sink = {put_row, x};
	struct history_version removal;
	auto_inode i = {0};

	if (find_tombstone(x, id, &i, &removal) && (i.type == TYPE_DIR) == is_dir)
		history_rows_of_inode(x->v, &i, &removal, &sink);
}

static void put_deleted_file(struct exporter *x, const struct rkey *key, struct bytes value)
{
	(void)value;
	put_tombstone(x, rows_key_inode_at(key, key->len - INODE_ID_LEN), false);
}

/* A deleted directory is not listed while a tombstone names it. */
static void put_deleted_dir(struct exporter *x, const struct rkey *key, struct bytes value)
{
	(void)value;
	put_tombstone(x, rows_key_inode_at(key, 1), true);
}

static void put_deleted_xattr(struct exporter *x, const struct rkey *key, struct bytes value)
{
	const struct history_sink sink = {put_row, x};
	struct history_version removal;
	auto_inode i = {0};

	if (find_tombstone(x, rows_key_inode_at(key, 1), &i, &removal))
		history_row_of_xattr(x->v, key, value, &removal, &sink);
}

/* Return true if the base may have dropped an inode, although it covers a record about it. */
static bool is_dropped(const struct exporter *x, struct inode_id id, struct dot record)
{
	const struct rkey k = rows_key_of_inode(TABLE_INODE, id);
	struct view *base = x->filter->base;

	if (!base)
		return x->filter->lacks_base && is_covered(x, record);
	if (!is_covered(x, record))
		return false;
	base->bad = ERR_OK;
	const bool has = rows_has(base, &k);

	rows_fail(x->v, base->bad);
	return !has;
}

/* Export an inode that the base has dropped after this removal, and that is alive here. */
static void put_revived(struct exporter *x, const struct history_name *name, struct dot remover)
{
	const struct history_sink sink = {put_row, x};
	struct history_version removal = {.inode = name->inode,
					  .since_ms = name->since_ms,
					  .until_t = UNTIL_IF_DROPPED,
					  .until_ms = name->until_ms,
					  .end = HISTORY_GONE,
					  .ender = remover};
	struct walk xattrs = {.prefix = reg_xattr_key(name->inode, (struct bytes){NULL, 0})};
	auto_inode i = {0};
	auto_wr value = {0};
	uint32_t covered = 0;

	if (!cells_inode(x->v, name->inode, &i) || (is_deleted(x->v, &i) && wants_a_removal(x, &i)))
		return;
	for (uint32_t k = 0; k < i.heads_count; k++)
		if (wants(x, i.heads[k].o.dot) || is_skipped_by_base(x, &i.heads[k].o))
			i.heads[covered++] = i.heads[k];
	i.heads_count = covered;
	/* The removal's bundle is not known.  It only has to be stable, as all of the base is. */
	if (covered)
		removal.ender_in = reg_bundle_of(x->v, &i.heads[0].o);
	history_rows_of_inode(x->v, &i, &removal, &sink);
	while (rows_each(x->v, &xattrs, &value))
		history_row_of_xattr(x->v, &xattrs.at, wr_view(&value), &removal, &sink);
}

static bool wants_id(const struct exporter *x, struct inode_id id)
{
	return wants(x, (struct dot){id.inc, id.op});
}

/*
 * Return true if a replay of its writer may not bring a row back.  Of several concurrent records
 * that end the same thing, only one writes the row, and it may be the one that is not wanted.  The
 * replay may also skip the writer.  An import leaves such a row out if its subject has not ended.
 */
static bool may_outlive_writer(const struct exporter *x, const struct rkey *key, struct dot writer,
			       const struct history_name *name)
{
	const struct inode_id inode = rows_key_inode_at(key, HISTORY_KEY_HEAD);

	switch (key->b[1]) {
	case ROW_VERSION:
		return wants_id(x, rows_key_inode_at(key, key->len - DOT_LEN));
	case ROW_INODE:
	case ROW_XATTR: /* an inode that never had a name or a version has no writer */
		return writer.op != 0 && (inode_derived(inode) || wants_id(x, inode));
	case ROW_NAME: /* each removal of a file writes a row of its own */
		return name->type == TYPE_DIR && !name->moved && wants_id(x, name->inode);
	case ROW_CONFLICT: /* these hold only ids, and do no harm if their record never comes */
	case ROW_FOLLOWS:
	case ROW_ORIGIN:
	case ROW_REMOVED:
		return true;
	default:
		return false;
	}
}

static void put_stored_row(struct exporter *x, const struct rkey *key, struct bytes value)
{
	struct rd row = rd_of(value);
	const int64_t since_ms = (int64_t)rd_u64(&row);
	const struct dot writer = history_writer_of(x->v, key, value);
	struct history_name name = {0};
	const bool is_name = key->b[1] == ROW_NAME && history_read_name(x->v, key, value, &name);
	struct history_version skipped;

	if (!(wants(x, writer) || may_outlive_writer(x, key, writer, &name) ||
	      read_skipped(x, key, value, &skipped)) ||
	    (since_ms < x->filter->cutoff_ms && !protects_blocks(x->v, key, value) &&
	     !history_outlasts_expiry(x->v, key, value)))
		return;
	put_row(x, key, value);
	if (is_name && !name.moved && is_dropped(x, name.inode, writer))
		put_revived(x, &name, writer);
}

static const struct {
	char prefix[3];
	void (*put)(struct exporter *x, const struct rkey *key, struct bytes value);
} phases[] = {
	{{TABLE_VIEW, ROW_LISTED}, put_deleted_file},
	{{TABLE_DIR}, put_deleted_dir},
	{{TABLE_XATTR}, put_deleted_xattr},
	{{TABLE_HISTORY}, put_stored_row},
};

/* Return false for a cursor that no export can have left. */
static bool resume(const struct snapshot_cursor *at, struct rows_pass *ret)
{
	const struct bytes key = {at->key, at->key_len};

	if (key.len > sizeof(ret->at.b) || at->phase > ARRAY_LEN(phases))
		return false;
	*ret = (struct rows_pass){.phase = at->phase};
	rows_key_part(&ret->at, key);
	return !key.len || (at->phase < ARRAY_LEN(phases) &&
			    bytes_prefix(key, bytes_text(phases[at->phase].prefix)));
}

enum err history_pages_export(struct view *v, struct snapshot_cursor *at,
			      const struct history_filter *filter, size_t bytes, struct wr *page)
{
	const uint64_t until = v->work + ROWS_PASS_WORK;
	const size_t start = page->len;
	struct rows_pass pass;

	if (!resume(at, &pass))
		return fail(ERR_MALFORMED);
	auto_page p = page_writer(v, PAGE_HISTORY, page);
	struct exporter x = {.v = v, .filter = filter, .page = &p};
	const size_t items = page->len;
	auto_wr value = {0}, purges = {0};

	v->bad = ERR_OK;
	x.purges = history_purge_state(v, &purges);
	while (pass.phase < ARRAY_LEN(phases) && page->len - items < MAX(bytes, 1u) &&
	       v->work < until && !page_error(&p))
		if (rows_pass_next(v, &pass, phases[pass.phase].prefix, &value))
			phases[pass.phase].put(&x, &pass.at, wr_view(&value));
	const enum err e = page_error(&p);

	if (e || page->len == items)
		page->len = start;
	if (e)
		return e;
	snapshot_cursor_set(at, pass.phase, rows_key_bytes(&pass.at));
	return pass.phase < ARRAY_LEN(phases) ? ERR_AGAIN : ERR_OK;
}

/* ---- import ---- */

static bool has_head(const struct inode_row *i, struct dot dot)
{
	for (uint32_t k = 0; k < i->heads_count; k++)
		if (dot_compare(i->heads[k].o.dot, dot) == 0)
			return true;
	return false;
}

static bool is_current_version(struct view *v, const struct history_version *version)
{
	auto_inode i = {0};

	return cells_inode(v, version->inode, &i) && has_head(&i, version->h.o.dot);
}

static bool has_link_since(struct view *v, struct inode_id id, uint64_t t)
{
	struct walk w = cells_links(id);
	auto_link l = {0};

	while (cells_links_next(v, &w, &l))
		for (uint32_t k = 0; k < l.count; k++)
			if (l.heads[k].o.t >= t)
				return true;
	return false;
}

/* Return true if a row is about the removal of a directory that the view has not applied yet. */
static bool is_current_dir(struct view *v, const struct rkey *key, struct bytes value)
{
	struct history_name name;
	auto_dir dir = {0};

	if (!history_read_name(v, key, value, &name) || name.type != TYPE_DIR || name.moved ||
	    !cells_dir(v, name.inode, &dir) || !dir.own || dir.count == 0)
		return false;
	const struct place ended = {name.parent, {name.name, name.name_len}};

	return reg_same_place(&dir.cands[dir.level], &ended) &&
	       !has_link_since(v, dir.id, name.until.t);
}

static bool is_in_registers(struct view *v, const struct rkey *key, struct bytes value)
{
	const struct rkey inode =
		rows_key_of_inode(TABLE_INODE, rows_key_inode_at(key, HISTORY_KEY_HEAD));

	if (key->b[1] == ROW_NAME)
		return is_current_dir(v, key, value);
	return (key->b[1] == ROW_INODE || key->b[1] == ROW_XATTR) && rows_has(v, &inode);
}

static void store_row(void *view, const struct rkey *key, struct bytes value)
{
	rows_put(view, key, value);
}

static void add_version(struct view *v, struct history_version *version)
{
	const struct rkey inode = rows_key_of_inode(TABLE_INODE, version->inode);

	if (version->end == HISTORY_GONE && version->until_t == UNTIL_IF_DROPPED) {
		if (rows_has(v, &inode))
			return;
		version->until_t = UINT64_MAX;
	}
	if (is_current_version(v, version))
		return; /* I1 */
	history_note_import(v, version->h.o.t);
	history_put_version(v, version, &(struct history_sink){store_row, v});
}

static void add_row(struct view *v, const struct rkey *key, struct bytes value)
{
	struct history_version version;
	const bool is_version =
		key->b[1] == ROW_VERSION && history_read_version(v, key, value, &version);

	if (rows_has(v, key)) {
		if (is_version) {
			history_take_bundle(v, &version);
			history_take_skip(v, &version);
		}
		return;
	}
	if (is_version)
		add_version(v, &version);
	else if (!is_in_registers(v, key, value))
		rows_put(v, key, value);
	rows_flush(v);
}

/* Without a view, only check the page. */
static enum err read_page(struct view *v, struct bytes page)
{
	auto_page p = page_reader(v, PAGE_HISTORY, page);
	auto_wr value = {0};
	struct rkey key;

	while (page_has_more(&p)) {
		history_item_get(&p, &key, &value);
		if (v && !page_error(&p))
			add_row(v, &key, wr_view(&value));
	}
	return page_error(&p);
}

enum err history_pages_import(struct view *v, struct bytes page)
{
	const enum err e = read_page(NULL, page);

	v->bad = ERR_OK;
	return e ? e : read_page(v, page);
}
