/* SPDX-License-Identifier: MIT */
/* supplier.h - whether this device can supply an awaited version (tree/merge/unread.h) */
#ifndef SUPPLIER_H
#define SUPPLIER_H

#include "replica/db/kv.h"

/* Return true if the version's blocks are here.  Its author may lack some chunks, because an edit
 * does not fetch those that it leaves unchanged.  Only the start of a very large file is checked.
 */
bool supplier_has(struct kv *kv, struct bytes manifest, bool is_author);

#endif
