// SPDX-License-Identifier: MIT
/*
 * snapshot_import.c - fill an empty view from the pages of a snapshot: see snapshot.h
 *
 * Each item is stored as its row at once.  The rows that follow from the registers of one file are
 * written with it: its places, its conflict copies and its entry in the list of tombstones.  A file
 * whose names are all plain needs no read for that.
 *
 * The other derived rows depend on several inodes.  snapshot_import_end() computes them in passes
 * over the directories, and one pass over the places.
 *
 * The pages are not trusted.  page_registers.c checks each value.  This file checks the rest of
 * what applying records guarantees:
 *
 * I1  Items ascend, so no register is set twice.
 * I2  Every place is in a directory of the snapshot.
 * I3  The places of birth lead to the root.
 */
#include "replica/tree/generation.h"
#include "replica/tree/merge/discards.h"
#include "replica/tree/merge/orphans.h"
#include "replica/tree/merge/overlay.h"
#include "replica/tree/pages/snapshot.h"
#include "replica/tree/pages/snapshot_item.h"
#include "replica/tree/view/forget.h"

#define NAMED_BATCH 16 /* directories whose count of names is updated at once */

struct importer {
	struct view *v;
	struct rkey position; /* of the last item */
	uint64_t latest; /* no record has a greater timestamp */
	int inodes, names; /* added by this page */
	bool has_name; /* the current file has a live name */
	bool is_odd; /* it has tombstones, or began in an earlier page */
};

static void refuse(struct view *v)
{
	rows_fail(v, fail(ERR_MALFORMED));
}

/* Add the names that have been gathered to the counts of their directories. */
static void settle_names(struct view *v)
{
	struct dir_glance dir;

	for (uint32_t k = 0; k < v->named_count; k++)
		if (!cells_glance(v, v->named[k].id, &dir))
			refuse(v); /* I2 */
	forget_settle(v);
	rows_flush(v);
}

static void count_names(struct view *v, const struct link_row *l)
{
	for (uint32_t k = 0; k < l->count; k++) {
		reg_name(v, &l->heads[k], 1);
		if (v->named_count >= NAMED_BATCH)
			settle_names(v);
	}
}

/* ---- pages ---- */

/* Complete the current file after its last item. */
static void finish_file(struct importer *im)
{
	if (!im->position.len || im->position.b[0] != SECTION_FILES ||
	    (im->has_name && !im->is_odd))
		return;
	struct view *v = im->v;
	const struct inode_id id = snapshot_item_inode_at(&im->position);
	auto_inode i = {0};
	struct place_row kept;

	if (!cells_inode(v, id, &i))
		return;
	if (!reg_live_name(v, id, NULL) && reg_kept(v, &i, &kept)) {
		cells_put_place(v, &kept);
		im->names++;
	}
	forget_follow(v, id);
	rows_flush(v);
}

static void add_inode(struct importer *im, struct snapshot_item *item)
{
	const struct inode_row *i = &item->inode;
	const struct rkey key = rows_key_of_inode(TABLE_DIR, i->id);
	struct view *v = im->v;
	struct dir_row *d = &item->dir;

	/* Members do not compare these two.  A false one must not outrank all later changes. */
	item->inode.changed_t = MIN(i->changed_t, im->latest);
	d->touched_t = MIN(d->touched_t, im->latest);
	finish_file(im);
	im->has_name = false;
	im->is_odd = i->gone_count > 0;
	im->inodes += !inode_equal(i->id, INODE_ROOT);
	cells_put_inode(v, i);
	for (uint32_t k = 0; k < i->heads_count && i->heads_count > 1; k++) {
		reg_put_copy(v, i->id, i->heads[k].o.dot);
		rows_flush(v);
	}
	if (i->type != TYPE_DIR) {
		if (rows_has(v, &key))
			refuse(v); /* I1 */
		return;
	}
	d->id = i->id;
	d->born = i->born;
	d->own = d->live = !i->has_birth;
	d->count = i->has_birth;
	d->cands[0] = i->birth;
	cells_put_dir(v, d);
}

static void add_link(struct importer *im, const struct snapshot_item *item)
{
	const struct link_row *l = &item->link;
	struct place_row place;

	if (inode_equal(l->id, INODE_ROOT))
		refuse(im->v);
	cells_put_link(im->v, l);
	if (item->inode.type == TYPE_DIR)
		return;
	im->is_odd |= l->count > 1 || !l->heads[0].has_place;
	if (reg_live_place(im->v, l, &item->inode, &place)) {
		cells_put_place(im->v, &place);
		im->has_name = true;
		im->names++;
	}
	count_names(im->v, l);
}

static void add_xattr(struct view *v, const struct snapshot_item *item)
{
	const struct rkey k = reg_xattr_key(item->inode.id, item->xattr.key);

	page_registers_put_xattr(rows_begin(v, &k), &item->xattr);
	rows_end(v);
}

static void add_mark(struct importer *im, const struct snapshot_item *item)
{
	finish_file(im);
	saved_edits_add(im->v, &item->mark);
}

static void add_item(struct importer *im, struct snapshot_item *item)
{
	if (item->kind == ITEM_DISCARDS_NEEDED) {
		discards_set_needed(im->v);
		return;
	}
	const struct rkey position = snapshot_item_position(item);

	if ((item->kind != ITEM_SAVED && inode_none(item->inode.id)) ||
	    bytes_compare(rows_key_bytes(&position), rows_key_bytes(&im->position)) <= 0) {
		refuse(im->v); /* I1 */
		return;
	}
	if (item->kind == ITEM_INODE)
		add_inode(im, item);
	else if (item->kind == ITEM_LINK)
		add_link(im, item);
	else if (item->kind == ITEM_XATTR)
		add_xattr(im->v, item);
	else
		add_mark(im, item);
	im->position.len = 0;
	rows_key_part(&im->position, rows_key_bytes(&position));
}

static struct importer start_importer(struct view *v, const struct snapshot_cursor *at)
{
	struct importer im = {
		.v = v, .latest = at->latest ? at->latest : UINT64_MAX, .is_odd = true};

	v->bad = ERR_OK;
	v->named_count = 0;
	rows_key_part(&im.position, (struct bytes){at->key, at->key_len});
	return im;
}

static void end_importer(const struct importer *im)
{
	rows_count(im->v, ROW_COUNT, im->inodes);
	rows_count(im->v, ROW_NAMES, im->names);
	settle_names(im->v);
}

enum err snapshot_import(struct view *v, struct snapshot_cursor *at, struct bytes page)
{
	struct importer im = start_importer(v, at);
	auto_page p = page_reader(v, PAGE_SNAPSHOT, page);
	auto_item item = {0};

	/* The page may go on with the items of the last inode.  Its heads are copied, because the
	 * reader reallocates them. */
	if (im.position.len && cells_inode(v, snapshot_item_inode_at(&im.position), &item.inode))
		cells_detach_heads(v, &item.inode);
	while (page_has_more(&p)) {
		snapshot_item_code(&p, &item);
		if (!page_error(&p))
			add_item(&im, &item);
		rows_flush(v);
	}
	end_importer(&im);
	snapshot_cursor_set(at, 0, rows_key_bytes(&im.position));
	const enum err e = page_error(&p);

	return e == ERR_FULL ? fail(ERR_MALFORMED) : e; /* no view can have a row of that size */
}

enum err snapshot_import_marks(struct view *v, struct bytes page)
{
	auto_page p = page_reader(NULL, PAGE_SNAPSHOT, page);
	auto_item item = {0};
	bool has_inode = false;

	v->bad = ERR_OK;
	while (page_has_more(&p) && !v->bad) {
		snapshot_item_code(&p, &item);
		has_inode |= item.kind == ITEM_INODE;
		if (!page_error(&p) && item.kind == ITEM_SAVED)
			saved_edits_add(v, &item.mark);
		rows_flush(v);
	}
	const enum err e = v->bad ? v->bad : page_error(&p);

	return e || has_inode ? e : ERR_AGAIN;
}

/* ---- derived rows ---- */

static void find_candidates(struct view *v, const struct rkey *key, struct bytes value)
{
	const struct inode_id id = rows_key_inode_at(key, 1);
	struct walk w = cells_links(id);
	auto_inode i = {0};
	auto_link l = {0};

	(void)value;
	if (!cells_inode(v, id, &i) || !i.has_birth)
		return;
	dirs_restore_candidates(v, &i);
	cells_name(v, &i.birth, 1);
	while (cells_links_next(v, &w, &l))
		count_names(v, &l);
	settle_names(v);
}

static void check_birth(struct view *v, const struct rkey *key, struct bytes value)
{
	(void)value;
	if (!dirs_restore_birth(v, rows_key_inode_at(key, 1)))
		refuse(v); /* I3 */
}

static void break_cycles(struct view *v, const struct rkey *key, struct bytes value)
{
	(void)value;
	dirs_restore_level(v, rows_key_inode_at(key, 1));
}

static void mark_touched(struct view *v)
{
	stands_mark_touched(v);
	v->touched.count = v->news_count = 0;
	rows_flush(v);
}

static void find_life(struct view *v, const struct rkey *key, struct bytes value)
{
	const struct inode_id id = rows_key_inode_at(key, 1);

	(void)value;
	for (struct inode_id at = id; dirs_restore_life(v, &at);)
		mark_touched(v);
	forget_follow(v, id);
}

static const struct rows_phase directory_phases[] = {
	{{TABLE_DIR}, find_candidates},
	{{TABLE_DIR}, check_birth},
	{{TABLE_DIR}, break_cycles},
	{{TABLE_DIR}, find_life},
};

/* Mark the places at which a file has flags or a rival.  Return true after the last one. */
static bool find_contested(struct view *v, struct rkey *at)
{
	struct walk w = {.prefix = rows_key(TABLE_PLACE), .at = *at, .begun = at->len > 0};
	const size_t tail = NAME_ID_LEN + INODE_ID_LEN;
	const uint64_t until = v->work + ROWS_PASS_WORK;
	struct place_row p;

	while (v->work < until) {
		if (!cells_places_next(v, &w, &p))
			return true;
		if (p.flags ||
		    (at->len == w.at.len && memcmp(at->b, w.at.b, w.at.len - tail) == 0)) {
			rows_touch(v, p.parent, stands_row_name(&p));
			mark_touched(v);
		}
		at->len = 0;
		rows_key_part(at, rows_key_bytes(&w.at));
	}
	return false;
}

/* Cursor phase 0 is that of the pages.  The phases of the directories follow, and then the places.
 */
enum err snapshot_import_end(struct view *v, struct snapshot_cursor *at)
{
	struct importer im = start_importer(v, at);
	struct rows_pass pass = {0};
	bool is_done = false;

	v->touched.count = v->news_count = 0;
	if (at->phase == 0) {
		finish_file(&im);
		end_importer(&im);
		orphans_enable(v);
	} else {
		pass = (struct rows_pass){.phase = at->phase - 1, .at = im.position};
	}
	if (rows_run_pass(v, &pass, directory_phases, ARRAY_LEN(directory_phases)))
		is_done = find_contested(v, &pass.at);
	snapshot_cursor_set(at, pass.phase + 1, rows_key_bytes(&pass.at));
	dirs_forget_cache(v);
	overlay_forget_all(v);
	generation_note_all(v);
	if (v->bad)
		return v->bad;
	return is_done ? ERR_OK : ERR_AGAIN;
}
