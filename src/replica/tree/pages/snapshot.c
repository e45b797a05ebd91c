// SPDX-License-Identifier: MIT
/*
 * snapshot.c - export the registers of a tree, and hash the pages: see snapshot.h
 *
 * The cursor of an export holds the position of the last item.  Nothing that can be derived from
 * the registers is exported; snapshot_import.c computes it again.
 */
#include "replica/tree/pages/snapshot.h"
#include "base/hash.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/pages/snapshot_item.h"
#include "replica/tree/view/tombstones.h"

#define KIND_PAST_ALL 0xff /* in a position: the inode has no more items */
#define SKIP_BYTES 8 /* a directory that the second section skips counts as so many bytes */

void snapshot_skip_history(struct view *v)
{
	v->skips_history = true;
}

static enum err run_pruning(struct view *v, struct snapshot_cursor *at,
			    enum err (*step)(struct view *v, struct rows_pass *pass))
{
	struct rows_pass pass = {.phase = at->phase};

	v->bad = ERR_OK;
	rows_key_part(&pass.at, (struct bytes){at->key, at->key_len});
	const enum err e = step(v, &pass);

	snapshot_cursor_set(at, pass.phase, rows_key_bytes(&pass.at));
	return e;
}

enum err snapshot_mark(struct view *v, struct snapshot_cursor *at)
{
	return run_pruning(v, at, tombstones_mark);
}

enum err snapshot_prune(struct view *v, struct snapshot_cursor *at)
{
	return run_pruning(v, at, tombstones_drop);
}

bool snapshot_take_revival(struct view *v)
{
	const bool was = v->met_revival;

	v->met_revival = false;
	return was;
}

/* ---- export ---- */

struct exporter {
	struct view *v;
	struct page *page;
	struct snapshot_item *item;
	struct rkey position;
	size_t limit; /* the page is full at this length */
	struct inode_id xattrs_from; /* no inode between the current one and this has xattrs */
};

static bool has_room(const struct exporter *x)
{
	return x->page->w->len < x->limit && !page_error(x->page);
}

static void put_item(struct exporter *x, enum snapshot_item_kind kind)
{
	x->item->kind = kind;
	snapshot_item_code(x->page, x->item);
	x->position = snapshot_item_position(x->item);
}

/* Continue a walk over the inode's items of one kind after those that have been exported. */
static void resume(const struct exporter *x, enum snapshot_item_kind kind, struct walk *w)
{
	const size_t rest = POSITION_KIND + 1;

	if (x->position.b[POSITION_KIND] != kind)
		return;
	w->begun = true;
	w->at = w->prefix;
	rows_key_part(&w->at, (struct bytes){x->position.b + rest, x->position.len - rest});
}

/* This and the next function return false if the page is full before they are done. */
static bool put_links(struct exporter *x)
{
	struct walk w = cells_links(x->item->inode.id);

	if (x->position.b[POSITION_KIND] > ITEM_LINK)
		return true;
	resume(x, ITEM_LINK, &w);
	while (cells_links_next(x->v, &w, &x->item->link)) {
		if (!has_room(x))
			return false;
		put_item(x, ITEM_LINK);
	}
	return true;
}

/* Most inodes have no xattrs, so one search answers for many. */
static bool may_have_xattrs(struct exporter *x, struct inode_id id)
{
	if (inode_compare(id, x->xattrs_from) <= 0)
		return inode_equal(id, x->xattrs_from);
	struct rkey k = reg_xattr_key(id, (struct bytes){NULL, 0});

	x->xattrs_from = (struct inode_id){UINT64_MAX, UINT64_MAX};
	if (rows_next(x->v, &k, 1, false, &k, NULL))
		x->xattrs_from = rows_key_inode_at(&k, 1);
	return inode_equal(id, x->xattrs_from);
}

static bool put_xattrs(struct exporter *x)
{
	if (x->position.b[POSITION_KIND] > ITEM_XATTR || !may_have_xattrs(x, x->item->inode.id))
		return true;
	struct walk w = {.prefix = reg_xattr_key(x->item->inode.id, (struct bytes){NULL, 0})};
	struct xattr_register *xattr = &x->item->xattr;
	auto_wr row = {0};

	resume(x, ITEM_XATTR, &w);
	while (rows_each(x->v, &w, &row)) {
		if (!has_room(x))
			return false;
		xattr->key = (struct bytes){w.at.b + w.prefix.len, w.at.len - w.prefix.len};
		page_registers_get_xattr(wr_view(&row), xattr);
		put_item(x, ITEM_XATTR);
	}
	return true;
}

static void move_past(struct exporter *x, enum snapshot_section section, struct inode_id id)
{
	x->position.len = 1;
	x->position.b[0] = (uint8_t)section;
	rows_key_inode(&x->position, id);
	x->position.b[x->position.len++] = KIND_PAST_ALL;
}

static void put_next_dir(struct exporter *x)
{
	struct rkey k = rows_key(TABLE_DIR);

	rows_key_inode(&k, snapshot_item_inode_at(&x->position));
	if (!rows_next(x->v, &k, 1, true, &k, NULL)) {
		x->xattrs_from = (struct inode_id){0, 0};
		move_past(x, SECTION_FILES, x->xattrs_from);
		return;
	}
	const struct inode_id id = rows_key_inode_at(&k, 1);

	if (cells_inode(x->v, id, &x->item->inode) && cells_dir(x->v, id, &x->item->dir))
		put_item(x, ITEM_INODE);
	else
		rows_fail(x->v, fail(ERR_DAMAGED));
}

/* Return false after the last inode. */
static bool put_next_file(struct exporter *x)
{
	struct inode_row *i = &x->item->inode;
	struct rkey k = rows_key(TABLE_INODE);

	rows_key_inode(&k, snapshot_item_inode_at(&x->position));
	if (!rows_next(x->v, &k, 1, true, &k, &i->raw) ||
	    !cells_read_inode(x->v, rows_key_inode_at(&k, 1), wr_view(&i->raw), i))
		return false;
	if (i->type != TYPE_DIR) {
		put_item(x, ITEM_INODE);
		return true;
	}
	move_past(x, SECTION_FILES, i->id);
	x->limit -= MIN(x->limit, SKIP_BYTES);
	return true;
}

/* Return false after the last mark. */
static bool put_next_mark(struct exporter *x)
{
	struct saved_edits_mark last;

	memcpy(last.b, x->position.b + 1, SAVED_EDITS_MARK_LEN);
	if (!saved_edits_next(x->v, x->position.b[0] == SECTION_SAVED ? &last : NULL,
			      &x->item->mark))
		return false;
	put_item(x, ITEM_SAVED);
	return true;
}

static void start_export(struct exporter *x, const struct snapshot_cursor *at)
{
	if (at->key_len > POSITION_KIND) {
		rows_key_part(&x->position, (struct bytes){at->key, at->key_len});
		x->item->inode.id = snapshot_item_inode_at(&x->position);
		x->item->inode.type = x->position.b[0] == SECTION_DIRS ? TYPE_DIR : TYPE_FILE;
		return;
	}
	if (view_depends_on_discards(x->v))
		put_item(x, ITEM_DISCARDS_NEEDED);
	move_past(x, SECTION_DIRS, (struct inode_id){0, 0});
}

enum err snapshot_export(struct view *v, struct snapshot_cursor *at, size_t bytes, struct wr *page)
{
	auto_page p = page_writer(v, PAGE_SNAPSHOT, page);
	auto_item item = {0};
	struct exporter x = {.v = v, .page = &p, .item = &item};
	bool more = true;

	v->bad = ERR_OK;
	start_export(&x, at);
	x.limit = page->len + MIN(MAX(bytes, 1u), SIZE_MAX - page->len);
	while (more && put_links(&x) && put_xattrs(&x) && has_room(&x)) {
		if (x.position.b[0] == SECTION_DIRS)
			put_next_dir(&x);
		else if (x.position.b[0] == SECTION_SAVED || !put_next_file(&x))
			more = put_next_mark(&x);
	}
	const enum err e = page_error(&p);

	if (e)
		return e;
	snapshot_cursor_set(at, 0, rows_key_bytes(&x.position));
	return more ? ERR_AGAIN : ERR_OK;
}

/* ---- reading pages without a view ---- */

enum err snapshot_hash(struct bytes page, struct hash *digest)
{
	auto_page p = page_reader(NULL, PAGE_SNAPSHOT, page);
	auto_item item = {0};
	auto_wr hashed = {0};
	struct hash chain = *digest;

	p.hashed = &hashed;
	while (page_has_more(&p)) {
		wr_reset(&hashed);
		wr_raw(&hashed, chain.b, HASH_LEN);
		snapshot_item_code(&p, &item);
		/* A device that started from an older checkpoint may have met more disputes. */
		if (item.kind != ITEM_DISCARDS_NEEDED)
			hash_blake(wr_view(&hashed), &chain);
	}
	const enum err e = page_error(&p);

	if (!e)
		*digest = chain;
	return e;
}
