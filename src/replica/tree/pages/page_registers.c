// SPDX-License-Identifier: MIT
/*
 * page_registers.c - the registers of an inode in a page: see page_registers.h
 *
 * Local operations copy values from the registers into new records, and record_encode() asserts
 * that those are valid.  A reader therefore accepts only what record_decode() would.
 *
 * Two devices with the same bundles may differ in the following values, which are not hashed:
 *
 * - The times that are shown: of an origin, of an inode's last change, and of a directory.
 * - The bundle and vector of a record that travelled in two bundles.
 * - What a promoted copy takes from the first of several promotions: its birth, and the bundle
 *   and vector of its first version.
 */
#include "replica/tree/pages/page_registers.h"
#include "replica/tree/merge/reg.h"
#include <stdlib.h>

#define ORIGIN_BYTES_MIN 8

enum attribute_flags { HAS_MODE = 1, HAS_OWNER = 2, HAS_TIMES = 4, IS_ORPHAN = 8, HAS_ALL = 15 };
enum link_flags { HAS_PLACE = 1, HAS_PREV = 2, IS_PINNED = 4, LINK_FLAGS = 7 };

/* ---- origins ---- */

/* is_quoted is set for the first version of a promoted copy. */
static void code_origin(struct page *p, struct origin *o, bool is_quoted)
{
	bool is_repeated = false;
	struct where other;

	if (p->w) {
		const struct view_hooks *hooks = &p->view->hooks;

		is_repeated = hooks->also && hooks->also(hooks->arg, o->dot, 0, &other);
		o->in = reg_bundle_of(p->view, o);
	}
	page_dot(p, &o->dot);
	page_series(p, SERIES_STAMP, &o->t);
	p->muted++;
	page_time(p, &o->time_ms);
	page_flag(p, &is_repeated);
	p->muted--;
	const bool may_differ = is_repeated || is_quoted;

	p->muted += may_differ;
	page_where(p, &o->in);
	page_vector(p, o->vec);
	p->muted -= may_differ;
}

void page_registers_origin(struct page *p, struct origin *o)
{
	code_origin(p, o, false);
}

static int compare_stamps(const struct origin *a, const struct origin *b)
{
	return stamp_compare(reg_stamp(a), reg_stamp(b));
}

static int compare_origins(const void *a, const void *b)
{
	const struct origin *x = a, *y = b;
	const int order = compare_stamps(x, y);

	return order ? order : u64_compare(x->dot.op, y->dot.op);
}

/* Code the length of an array, and return the array.  A reader reallocates and zeroes it, or sets
 * *count to 0 if it cannot. */
static void *code_array(struct page *p, void *array, uint32_t *count, size_t size)
{
	page_u32(p, count, (uint32_t)MIN(rd_left(&p->r) / ORIGIN_BYTES_MIN, KV_VALUE_MAX / size));
	if (p->w || *count == 0)
		return array;
	void *grown = realloc(array, *count * size);

	if (grown)
		return memset(grown, 0, *count * size);
	p->error = fail(ERR_NOMEM);
	p->r.bad = true;
	*count = 0;
	return array;
}

static struct origin *code_origins(struct page *p, struct origin *all, uint32_t *count)
{
	if (p->w && *count > 1)
		qsort(all, *count, sizeof(*all), compare_origins);
	all = code_array(p, all, count, sizeof(*all));
	for (uint32_t k = 0; k < *count; k++)
		code_origin(p, &all[k], false);
	return all;
}

/* ---- versions ---- */

static void code_version(struct page *p, struct head *h, bool is_quoted)
{
	code_origin(p, &h->o, is_quoted);
	page_signed(p, SERIES_NS, &h->mtime_ns);
	page_content(p, &h->content);
}

void page_registers_version(struct page *p, struct head *h)
{
	code_version(p, h, false);
}

static int compare_dots(const void *a, const void *b)
{
	return dot_compare(*(const struct dot *)a, *(const struct dot *)b);
}

/* Two heads with one dot would be two conflict copies with one id. */
static void require_distinct_heads(struct page *p, const struct inode_row *i)
{
	struct dot *dots = malloc(i->heads_count * sizeof(*dots));

	if (!dots) {
		p->error = fail(ERR_NOMEM);
		return;
	}
	for (uint32_t k = 0; k < i->heads_count; k++)
		dots[k] = i->heads[k].o.dot;
	qsort(dots, i->heads_count, sizeof(*dots), compare_dots);
	for (uint32_t k = 1; k < i->heads_count; k++)
		page_require(p, dot_compare(dots[k - 1], dots[k]) != 0);
	free(dots);
}

void page_registers_versions(struct page *p, struct inode_row *i)
{
	i->heads = code_array(p, i->heads, &i->heads_count, sizeof(*i->heads));
	for (uint32_t k = 0; k < i->heads_count; k++) {
		struct head *h = &i->heads[k];
		bool is_quoted = p->w && reg_is_quoted(i, h);

		page_flag(p, &is_quoted);
		code_version(p, h, is_quoted);
		if (is_quoted && inode_derived(i->id))
			i->quoted = h->o.dot;
		page_require(p, k == 0 || compare_stamps(&h[-1].o, &h->o) >= 0);
	}
	if (!p->w && i->heads_count > 1)
		require_distinct_heads(p, i);
	i->gone = code_origins(p, i->gone, &i->gone_count);
	i->discards = code_origins(p, i->discards, &i->discards_count);
}

/* ---- inodes ---- */

static bool is_set(struct stamp s)
{
	return s.t != 0 || s.inc != 0;
}

static void code_attributes(struct page *p, struct inode_row *i)
{
	uint32_t flags = (is_set(i->mode_at) ? HAS_MODE : 0) |
			 (is_set(i->owner_at) ? HAS_OWNER : 0) |
			 (is_set(i->times_at) ? HAS_TIMES : 0) | (i->is_orphan ? IS_ORPHAN : 0);

	page_u32(p, &flags, HAS_ALL);
	i->is_orphan = flags & IS_ORPHAN;
	if (flags & HAS_MODE) {
		page_stamp(p, &i->mode_at);
		page_u32(p, &i->mode, 07777);
	}
	if (flags & HAS_OWNER) {
		page_stamp(p, &i->owner_at);
		page_u32(p, &i->uid, UINT32_MAX);
		page_u32(p, &i->gid, UINT32_MAX);
	}
	if (flags & HAS_TIMES) {
		page_stamp(p, &i->times_at);
		page_signed(p, SERIES_NS, &i->mtime_ns);
	}
}

static void code_birth(struct page *p, struct inode_row *i)
{
	page_id(p, &i->born.inc);
	page_require(p, page_is_writer(i->born.inc));
	p->muted += inode_derived(i->id);
	page_series(p, SERIES_STAMP, &i->born.t);
	page_signed(p, SERIES_MS, &i->made_ms);
	p->muted -= inode_derived(i->id);
	i->has_birth = i->type == TYPE_DIR;
	if (i->has_birth)
		page_place(p, &i->birth);
	if (i->type == TYPE_CHAR || i->type == TYPE_BLOCK)
		page_u32(p, &i->rdev, UINT32_MAX);
	if (i->type != TYPE_SYMLINK)
		return;
	page_bytes(p, &i->target, SYMLINK_BYTES_MAX);
	page_require(p, i->target.len > 0 && !memchr(i->target.at, 0, i->target.len));
}

/* Zero the values of a row, but keep its memory. */
static void clear_inode(struct inode_row *i)
{
	memset(i, 0, offsetof(struct inode_row, heads));
}

void page_registers_inode(struct page *p, struct inode_row *i)
{
	if (!p->w)
		clear_inode(i);
	uint32_t type = i->type;

	page_inode(p, SERIES_OP, &i->id);
	page_u32(p, &type, TYPE_BLOCK);
	i->type = type;
	page_require(p, type >= TYPE_FILE && (type == TYPE_FILE || !inode_derived(i->id)));
	if (inode_equal(i->id, INODE_ROOT))
		page_require(p, type == TYPE_DIR);
	else
		code_birth(p, i);
	p->muted++;
	page_series(p, SERIES_STAMP, &i->changed_t);
	page_signed(p, SERIES_MS, &i->wall_ms);
	p->muted--;
	code_attributes(p, i);
}

void page_registers_dir_times(struct page *p, struct dir_row *d)
{
	p->muted++;
	page_series(p, SERIES_STAMP, &d->touched_t);
	page_signed(p, SERIES_MS, &d->mtime_ms);
	page_u32(p, &d->late, UINT32_MAX);
	p->muted--;
}

/* ---- names ---- */

static void code_link_head(struct page *p, struct link_head *h)
{
	uint32_t flags = (h->has_place ? HAS_PLACE : 0) | (h->has_prev ? HAS_PREV : 0) |
			 (h->pinned ? IS_PINNED : 0);

	code_origin(p, &h->o, false);
	page_signed(p, SERIES_MS, &h->wall_ms);
	page_u32(p, &flags, LINK_FLAGS);
	h->has_place = flags & HAS_PLACE;
	h->has_prev = flags & HAS_PREV;
	h->pinned = flags & IS_PINNED;
	page_require(p, h->has_place || flags == HAS_PREV);
	if (h->has_place)
		page_place(p, &h->place);
	if (h->has_prev)
		page_place(p, &h->prev);
}

/* The sort is stable, because the first head wins if a liar has given two the same stamp. */
static void sort_link_heads(struct link_row *l)
{
	for (uint32_t k = 1; k < l->count; k++) {
		const struct link_head head = l->heads[k];
		uint32_t to = k;

		for (; to > 0 && compare_stamps(&l->heads[to - 1].o, &head.o) > 0; to--)
			l->heads[to] = l->heads[to - 1];
		l->heads[to] = head;
	}
}

void page_registers_link(struct page *p, struct link_row *l)
{
	if (p->w)
		sort_link_heads(l);
	page_name_id(p, &l->n);
	l->heads = code_array(p, l->heads, &l->count, sizeof(*l->heads));
	page_require(p, l->count > 0);
	for (uint32_t k = 0; k < l->count; k++) {
		code_link_head(p, &l->heads[k]);
		page_require(p, k == 0 || compare_stamps(&l->heads[k - 1].o, &l->heads[k].o) <= 0);
	}
}

/* ---- extended attributes ---- */

void page_registers_xattr(struct page *p, struct xattr_register *x)
{
	page_bytes(p, &x->key, XATTR_NAME_MAX_BYTES);
	page_require(p, x->key.len > 0 && !memchr(x->key.at, 0, x->key.len));
	page_stamp(p, &x->stamp);
	page_flag(p, &x->is_set);
	if (x->is_set)
		page_bytes(p, &x->value, XATTR_VALUE_MAX_BYTES);
}

void page_registers_get_xattr(struct bytes row, struct xattr_register *ret)
{
	struct rd r = rd_of(row);

	ret->stamp.t = rd_u64(&r);
	ret->stamp.inc = rd_u64(&r);
	ret->is_set = rd_u8(&r);
	ret->value = rd_bytes(&r, rd_left(&r));
}

void page_registers_put_xattr(struct wr *row, const struct xattr_register *x)
{
	wr_u64(row, x->stamp.t);
	wr_u64(row, x->stamp.inc);
	wr_u8(row, x->is_set);
	if (x->is_set)
		wr_bytes(row, x->value);
}
