// SPDX-License-Identifier: MIT
/* orphans.c - see orphans.h */
#include "replica/tree/merge/orphans.h"
#include "replica/tree/cells.h"
#include "replica/tree/rows.h"

void orphans_enable(struct view *v)
{
	const struct rkey key = rows_key_view(ROW_HAS_BASE);

	rows_put(v, &key, (struct bytes){NULL, 0});
	rows_flush(v);
}

static bool is_missing(struct view *v, struct inode_id id)
{
	const struct rkey key = rows_key_of_inode(TABLE_INODE, id);

	return !inode_equal(id, INODE_ROOT) && !rows_has(v, &key);
}

/* A promoted conflict copy has no creator, because several devices may promote it. */
static bool is_by_creator(const struct record *r)
{
	return !inode_derived(r->inode) && r->dot.inc == r->inode.inc;
}

/* Return true if a link record belongs to the operation that created its file. */
static bool is_first_name(const struct inode_row *file, const struct record *r)
{
	return is_by_creator(r) && r->link.name.t == file->born.t && r->wall_ms == file->made_ms;
}

const struct record *orphans_redirect(struct view *v, const struct record *r, struct record *buffer)
{
	auto_inode file = {0};

	if (r->kind != REC_LINK || !r->link.has_place || !is_missing(v, r->link.place.parent))
		return r;
	if (!cells_inode(v, r->inode, &file) || file.type == TYPE_DIR)
		return r;
	if (is_first_name(&file, r) || (file.is_orphan && is_by_creator(r)))
		return r;
	const bool lacks_prev = r->link.has_prev && is_missing(v, r->link.prev.parent);
	const struct rkey has_base = rows_key_view(ROW_HAS_BASE);

	/* A rename within the directory replaces no other name, unless it promotes a copy. */
	if (lacks_prev && !inode_derived(r->inode))
		return r;
	if (!rows_has(v, &has_base)) {
		v->met_revival = true; /* a view that starts from the base would differ */
		return r;
	}
	v->doubtful = true; /* the base may have the directory, if only this device collected it */
	*buffer = *r;
	buffer->link.place.parent = INODE_ROOT;
	if (lacks_prev)
		buffer->link.prev.parent = INODE_ROOT;
	return buffer;
}

void orphans_note_skipped(struct view *v, const struct record *r)
{
	auto_inode file = {0};

	if (!cells_inode(v, r->inode, &file) || file.type == TYPE_DIR || !is_first_name(&file, r))
		return;
	file.is_orphan = true;
	cells_put_inode(v, &file);
	rows_flush(v);
}

void orphans_note_applied(struct view *v, const struct record *r)
{
	auto_inode file = {0};

	if (!is_by_creator(r) || !cells_inode(v, r->inode, &file) || !file.is_orphan)
		return;
	file.is_orphan = false;
	cells_put_inode(v, &file);
}
