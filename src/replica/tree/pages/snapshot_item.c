// SPDX-License-Identifier: MIT
/* snapshot_item.c - the items of a snapshot, and their order: see snapshot_item.h */
#include "replica/tree/pages/snapshot_item.h"

static_assert(SAVED_EDITS_MARK_LEN == INODE_ID_LEN, "either is at the same offset of a position");

static void code_mark(struct page *p, struct saved_edits_mark *mark)
{
	struct bytes value = BYTES_OF(mark->b);

	page_bytes(p, &value, SAVED_EDITS_MARK_LEN);
	page_require(p, value.len == SAVED_EDITS_MARK_LEN);
	if (!p->w && !page_error(p))
		memcpy(mark->b, value.at, SAVED_EDITS_MARK_LEN);
}

void snapshot_item_code(struct page *p, struct snapshot_item *item)
{
	uint32_t kind = item->kind;

	page_u32(p, &kind, ITEM_SAVED);
	page_require(p, kind >= ITEM_INODE);
	item->kind = kind;
	switch (item->kind) {
	case ITEM_INODE:
		page_registers_inode(p, &item->inode);
		if (item->inode.type == TYPE_FILE)
			page_registers_versions(p, &item->inode);
		if (item->inode.type == TYPE_DIR)
			page_registers_dir_times(p, &item->dir);
		break;
	case ITEM_LINK:
		item->link.id = item->inode.id;
		page_registers_link(p, &item->link);
		break;
	case ITEM_XATTR:
		page_registers_xattr(p, &item->xattr);
		break;
	case ITEM_DISCARDS_NEEDED:
		break;
	case ITEM_SAVED:
		code_mark(p, &item->mark);
		break;
	}
}

void snapshot_item_fini(struct snapshot_item *item)
{
	cells_inode_fini(&item->inode);
	cells_dir_fini(&item->dir);
	cells_link_fini(&item->link);
}

struct rkey snapshot_item_position(const struct snapshot_item *item)
{
	struct rkey k;

	k.len = 1;
	if (item->kind == ITEM_SAVED) {
		k.b[0] = SECTION_SAVED;
		rows_key_part(&k, BYTES_OF(item->mark.b));
	} else {
		k.b[0] = item->inode.type == TYPE_DIR ? SECTION_DIRS : SECTION_FILES;
		rows_key_inode(&k, item->inode.id);
	}
	k.b[k.len++] = (uint8_t)item->kind;
	if (item->kind == ITEM_LINK)
		rows_key_name(&k, item->link.n);
	if (item->kind == ITEM_XATTR)
		rows_key_part(&k, item->xattr.key);
	return k;
}

struct inode_id snapshot_item_inode_at(const struct rkey *position)
{
	return rows_key_inode_at(position, 1);
}
