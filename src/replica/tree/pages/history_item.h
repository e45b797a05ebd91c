/* SPDX-License-Identifier: MIT */
/* history_item.h - a row of the history as an item of a page: peerfs-snapshot(5) */
#ifndef PEERFS_HISTORY_ITEM_H
#define PEERFS_HISTORY_ITEM_H

#include "replica/tree/pages/page.h"

/* Append a row to a page.  Rows about held bundles are left out. */
void history_item_put(struct page *p, const struct rkey *key, struct bytes value);

/* Read the next item as a row.  The row is invalid if the page fails. */
void history_item_get(struct page *p, struct rkey *ret_key, struct wr *ret_value);

#endif
