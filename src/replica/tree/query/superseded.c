// SPDX-License-Identifier: MIT
/*
 * superseded.c - compare a record with the registers: see superseded.h
 *
 * If all records come from one device, those that are not superseded give the same tree by
 * themselves.  The journal of the ignored files keeps no others.
 */
#include "replica/tree/query/superseded.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/rows.h"

static bool is_link_head(struct view *v, const struct record *r)
{
	auto_link link = {0};

	if (!cells_link(v, r->inode, r->link.name, &link))
		return false;
	for (uint32_t k = 0; k < link.count; k++)
		if (dot_compare(link.heads[k].o.dot, r->dot) == 0)
			return true;
	return false;
}

static bool is_content_head(const struct inode_row *inode, const struct record *r)
{
	for (uint32_t k = 0; k < inode->heads_count; k++)
		if (dot_compare(inode->heads[k].o.dot, r->dot) == 0)
			return true;
	return false;
}

static struct stamp attribute_stamp(struct view *v, const struct inode_row *inode,
				    const struct attr_value *a)
{
	struct stamp stamp = {0};
	struct bytes row;

	if (a->field == ATTR_MODE)
		return inode->mode_at;
	if (a->field == ATTR_OWNER)
		return inode->owner_at;
	if (a->field == ATTR_TIMES)
		return inode->times_at;
	const struct rkey key = reg_xattr_key(inode->id, a->xattr.key);

	if (!rows_peek(v, &key, &row))
		return stamp;
	struct rd r = rd_of(row);

	stamp.t = rd_u64(&r);
	stamp.inc = rd_u64(&r);
	return stamp;
}

static bool has_name(struct view *v, struct inode_id id)
{
	struct walk links = cells_links(id);
	auto_link link = {0};

	while (cells_links_next(v, &links, &link))
		if (reg_placed(&link) >= 0)
			return true;
	return false;
}

static bool is_superseded(struct view *v, const struct record *r, bool in_use)
{
	auto_inode inode = {0};

	if (!cells_inode(v, r->inode, &inode))
		return !inode_equal(r->inode, INODE_ROOT);
	if (inode.type != TYPE_DIR && !in_use && !has_name(v, r->inode))
		return true;
	switch (r->kind) {
	case REC_LINK:
		return !is_link_head(v, r);
	case REC_CONTENT:
		return !is_content_head(&inode, r);
	case REC_ATTR:
		return stamp_compare(attribute_stamp(v, &inode, &r->attr), record_stamp(r)) > 0;
	default:
		return false;
	}
}

enum err superseded_record(struct view *v, const struct record *r, bool in_use, bool *ret)
{
	const bool shown = view_is_shown(v, r->inode); /* this also begins a query */

	*ret = is_superseded(v, r, in_use || shown);
	return v->bad;
}
