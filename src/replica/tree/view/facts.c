// SPDX-License-Identifier: MIT
/*
 * facts.c - attributes, xattrs and versions of one inode or copy
 *
 * A copy that nobody promoted has the attributes of the inode it is of, and a version of its own.
 * Results point into v->result, v->result_bytes and v->last_stat.
 */
#include "replica/tree/view/facts.h"
#include "replica/tree/merge/link_summary.h"
#include "replica/tree/names.h"
#include "replica/tree/rows.h"
#include "replica/tree/times.h"

#define NS_PER_MS 1000000

int64_t facts_ns(int64_t ms)
{
	const int64_t most = INT64_MAX / NS_PER_MS - 1;

	return MIN(MAX(ms, -most), most) * NS_PER_MS; /* wall clocks are hearsay */
}

bool facts_inode(struct view *v, struct inode_id id, struct inode_row *ret, uint32_t *head)
{
	struct inode_id file;
	struct dot dot;

	*head = 0;
	if (cells_inode(v, id, ret))
		return true;
	if (v->bad || !reg_copy(v, id, &file, &dot) || !cells_inode(v, file, ret))
		return false;
	for (uint32_t k = 0; k < ret->heads_count; k++) {
		if (dot_compare(ret->heads[k].o.dot, dot) == 0) {
			*head = k;
			return true;
		}
	}
	return false;
}

static enum err absent(struct view *v, enum err e)
{
	return v->bad ? v->bad : e;
}

uint32_t facts_mode(const struct inode_row *i)
{
	static const struct stamp never;

	if (stamp_compare(i->mode_at, never))
		return i->mode;
	if (i->type == TYPE_SYMLINK)
		return 0777;
	return i->type == TYPE_DIR ? 0755 : 0644;
}

static void stat_dir(struct view *v, struct view_attr *a, struct inode_row *i)
{
	auto_parts parts = {0};
	auto_dir d = {0};

	if (!cells_dir(v, i->id, &d))
		return;
	bool one = dirs_parts(v, i->id, &parts) && parts.count == 1;
	a->nlink = one ? 2 + d.subdirs : 1;
	if (d.touched_t > i->times_at.t)
		a->mtime_ns = facts_ns(d.mtime_ms) + d.late % NS_PER_MS;
	times_touch(i, d.touched_t, d.mtime_ms);
	a->ctime_ns = facts_ns(i->wall_ms) + d.late % NS_PER_MS;
}

/* Return true if a live name is hidden behind another name of its file, or behind an equal file. */
static bool is_hidden(struct view *v, const struct link_row *l, const struct place *at)
{
	struct place_row p = {.parent = at->parent, .n = l->n, .i = l->id};
	auto_showing s = {0};

	if (!dirs_any_union(v) && !stands_contested(v, at->parent, at->name))
		return false;
	p.name_len = (uint16_t)at->name.len;
	memcpy(p.name, at->name.at, at->name.len);
	return place_of_name(v, &p, &s) == ERR_NOENT;
}

static uint32_t count_visible_names(struct view *v, struct inode_id file)
{
	struct walk w = cells_links(file);
	auto_link l = {0};
	uint32_t count = 0;

	while (cells_links_next(v, &w, &l)) {
		const int32_t k = reg_placed(&l);

		count += k >= 0 && !is_hidden(v, &l, &l.heads[k].place);
	}
	return count;
}

/* Set the link count and the ctime.  Return the number of live names, hidden ones included. */
static uint32_t stat_names(struct view *v, struct view_attr *a, struct inode_row *i)
{
	const struct link_totals names = link_summary_get(v, i->id);
	const uint32_t live = (uint32_t)names.live;

	times_touch(i, names.t, names.wall_ms);
	a->ctime_ns = facts_ns(i->wall_ms);
	a->nlink = live;
	if (live < 2 || !names.may_be_hidden)
		return live;
	/* A file whose names are all hidden may still be open, and it has not been removed. */
	const uint32_t visible = count_visible_names(v, i->id);
	a->nlink = MAX(visible, 1u);
	return live;
}

enum err facts_born(struct view *v, struct inode_id id, struct stamp *ret)
{
	struct inode_row *i = &v->result;
	uint32_t head;

	if (!facts_inode(v, id, i, &head))
		return absent(v, ERR_NOENT);
	*ret = i->born;
	return ERR_OK;
}

/* Compute v->last_stat.attr.  Set *by_rows_alone if it depends on nothing but the view's rows. */
static enum err compute_stat(struct view *v, struct inode_id id, bool *by_rows_alone)
{
	struct inode_row *i = &v->last_stat.row;
	static const struct stamp never;
	struct place_row kept = {0};
	uint32_t head;

	if (!facts_inode(v, id, i, &head))
		return absent(v, ERR_NOENT);
	struct view_attr a = {.id = id, .type = i->type, .rdev = i->rdev, .target = i->target};
	a.mode = facts_mode(i);
	a.has_owner = stamp_compare(i->owner_at, never) != 0;
	a.uid = i->uid;
	a.gid = i->gid;
	a.ctime_ns = facts_ns(i->wall_ms);
	a.mtime_ns = a.made_ns = facts_ns(i->made_ms);
	struct stamp at = {0, 0};
	if (head < i->heads_count) {
		const struct head *h = &i->heads[head];
		a.content = h->content;
		a.version = h->o.dot;
		a.mtime_ns = h->mtime_ns;
		at = reg_stamp(&h->o);
	}
	if (stamp_compare(i->times_at, at) > 0)
		a.mtime_ns = i->mtime_ns;
	if (i->type == TYPE_DIR)
		stat_dir(v, &a, i);
	else if (inode_equal(id, i->id))
		*by_rows_alone = stat_names(v, &a, i) == 1; /* other counts depend on the log */
	if (a.nlink == 0 && (!inode_equal(id, i->id) || reg_kept(v, i, &kept)))
		a.nlink = 1; /* a copy, or a file kept though removed: the name it is shown under */
	v->last_stat.attr = a;
	return v->bad;
}

/*
 * One request asks for the attributes of its file about ten times, so the last result is reused
 * until a row changes.  It counts as the same work again, so that limits do not depend on reuse.
 */
enum err facts_stat(struct view *v, struct inode_id id, struct view_attr *ret)
{
	struct last_stat *last = &v->last_stat;
	const bool is_flushed = v->ws_count == 0;
	const uint64_t work_before = v->work;
	bool by_rows_alone = false;
	enum err e;

	if (is_flushed && last->changes == v->changes && inode_equal(last->attr.id, id)) {
		rows_spend(v, last->work);
		e = v->bad;
	} else {
		e = compute_stat(v, id, &by_rows_alone);
		last->changes = !e && is_flushed && by_rows_alone ? v->changes : 0;
		last->work = v->work - work_before;
	}
	if (!e)
		*ret = last->attr;
	return e;
}

enum err facts_xattr(struct view *v, struct inode_id id, struct bytes key, struct bytes *value)
{
	auto_inode i = {0};
	uint32_t head;

	if (key.len > XATTR_NAME_MAX_BYTES || !facts_inode(v, id, &i, &head))
		return absent(v, ERR_NODATA);
	struct rkey k = reg_xattr_key(i.id, key);
	if (!rows_get(v, &k, &v->result_bytes))
		return absent(v, ERR_NODATA);
	struct rd r = rd_of(wr_view(&v->result_bytes));
	(void)rd_span(&r, 16);
	if (!rd_u8(&r))
		return absent(v, ERR_NODATA);
	*value = rd_bytes(&r, rd_left(&r));
	return ERR_OK;
}

enum err facts_xattr_next(struct view *v, struct inode_id id, struct bytes after, struct bytes *key)
{
	auto_inode i = {0};
	auto_wr value = {0};
	uint32_t head;

	if (after.len > XATTR_NAME_MAX_BYTES || !facts_inode(v, id, &i, &head))
		return absent(v, ERR_NODATA);
	struct rkey prefix = reg_xattr_key(i.id, (struct bytes){NULL, 0});
	struct rkey at = reg_xattr_key(i.id, after);
	while (rows_next(v, &at, prefix.len, true, &at, &value)) {
		struct rd r = rd_of(wr_view(&value));
		(void)rd_span(&r, 16);
		if (!rd_u8(&r))
			continue;
		wr_reset(&v->result_bytes);
		wr_raw(&v->result_bytes, at.b + prefix.len, at.len - prefix.len);
		rows_wr(v, &v->result_bytes);
		*key = wr_view(&v->result_bytes);
		return v->bad;
	}
	return absent(v, ERR_NODATA);
}

enum err facts_bases(struct view *v, struct inode_id id, struct dot *ret, uint32_t max,
		     uint32_t *count)
{
	auto_inode i = {0};
	uint32_t head, n = 0;

	if (!facts_inode(v, id, &i, &head))
		return absent(v, ERR_NOENT);
	int32_t *behind = reg_behind(v, &i);
	for (uint32_t k = 0; behind && k < i.heads_count; k++) {
		if (k != head && behind[k] != (int32_t)head)
			continue;
		if (n < max)
			ret[n] = i.heads[k].o.dot;
		n++;
	}
	free(behind);
	if (v->bad)
		return v->bad;
	if (n > max)
		return fail(ERR_FULL);
	*count = n;
	return ERR_OK;
}

enum err facts_told(struct view *v, const struct head *h, struct version *ret)
{
	struct where in = h->o.in.seq ? h->o.in : v->hooks.where(v->hooks.arg, h->o.dot);

	if (in.seq == 0)
		in = h->o.in;
	*ret = (struct version){.dot = h->o.dot,
				.t = h->o.t,
				.in = in,
				.vec = rows_vector(v, h->o.vec),
				.mtime_ns = h->mtime_ns,
				.content = h->content};
	return v->bad;
}

enum err facts_version(struct view *v, struct inode_id id, struct dot dot, struct version *ret)
{
	struct inode_row *i = &v->result;
	uint32_t head;

	if (!facts_inode(v, id, i, &head))
		return absent(v, ERR_NOENT);
	for (uint32_t k = 0; k < i->heads_count; k++)
		if (dot_compare(i->heads[k].o.dot, dot) == 0)
			return facts_told(v, &i->heads[k], ret);
	return absent(v, ERR_NOENT);
}
