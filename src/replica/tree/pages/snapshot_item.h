/* SPDX-License-Identifier: MIT */
/*
 * snapshot_item.h - the items of a snapshot, and their order: peerfs-snapshot(5)
 *
 * All directories come before all other inodes, and each section is in the order of ids.  An inode
 * is followed by its names and then by its extended attributes.  The marks of saved edits come
 * last.  A page can end after any item.
 */
#ifndef PEERFS_SNAPSHOT_ITEM_H
#define PEERFS_SNAPSHOT_ITEM_H

#include "replica/tree/merge/saved_edits.h"
#include "replica/tree/pages/page_registers.h"

enum snapshot_item_kind {
	ITEM_INODE = 1,
	ITEM_LINK,
	ITEM_XATTR,
	ITEM_DISCARDS_NEEDED, /* view_depends_on_discards(); it has no fields and no position */
	ITEM_SAVED
};
enum snapshot_section { SECTION_DIRS, SECTION_FILES, SECTION_SAVED };

/* One item.  The inode stays set during the items that belong to it. */
struct snapshot_item {
	enum snapshot_item_kind kind;
	struct inode_row inode;
	struct dir_row dir; /* only the times */
	struct link_row link;
	struct xattr_register xattr;
	struct saved_edits_mark mark;
};
#define auto_item __attribute__((cleanup(snapshot_item_fini))) struct snapshot_item

void snapshot_item_code(struct page *p, struct snapshot_item *item);
void snapshot_item_fini(struct snapshot_item *item);

/*
 * A position is a key that ascends with the items: the section, the inode id, the kind, and the
 * name id or the attribute's key.  A mark takes the place of the inode id.
 */
#define POSITION_KIND (1 + INODE_ID_LEN) /* the offset of the kind */
struct rkey snapshot_item_position(const struct snapshot_item *item);
struct inode_id snapshot_item_inode_at(const struct rkey *position);

#endif
