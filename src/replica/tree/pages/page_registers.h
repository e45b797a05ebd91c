/* SPDX-License-Identifier: MIT */
/*
 * page_registers.h - the registers of an inode in a page, in both directions: peerfs-snapshot(5)
 *
 * A reader fills structs that are zeroed or were used before.  A writer sorts their arrays, so that
 * a page does not depend on the order in which the records arrived.  Values that do depend on it
 * are kept out of page.hashed.
 */
#ifndef PEERFS_PAGE_REGISTERS_H
#define PEERFS_PAGE_REGISTERS_H

#include "replica/tree/cells.h"
#include "replica/tree/pages/page.h"

struct xattr_register {
	struct bytes key, value;
	struct stamp stamp;
	bool is_set; /* false: it was removed */
};

/* A writer looks up the bundle of a local record that had none when it was applied. */
void page_registers_origin(struct page *p, struct origin *o);
void page_registers_version(struct page *p, struct head *h);
/* Code the id, the type, the birth and the attributes. */
void page_registers_inode(struct page *p, struct inode_row *i);
/* Code the heads, the gone versions and the discard records of a regular file. */
void page_registers_versions(struct page *p, struct inode_row *i);
void page_registers_dir_times(struct page *p, struct dir_row *d);
/* Code the name id and the heads, but not the inode. */
void page_registers_link(struct page *p, struct link_row *l);
void page_registers_xattr(struct page *p, struct xattr_register *x);

/* Convert between the value of a row of TABLE_XATTR and the struct, except for its key. */
void page_registers_get_xattr(struct bytes row, struct xattr_register *ret);
void page_registers_put_xattr(struct wr *row, const struct xattr_register *x);

#endif
