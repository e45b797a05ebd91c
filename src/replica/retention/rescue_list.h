/* SPDX-License-Identifier: MIT */
/*
 * rescue_list.h - the numbered edits that node_rescue.c has saved, whose blocks must stay
 *
 * Rows: TABLE_RESCUE 'e' number -> entry (codec/rescue_entry.h)
 *       TABLE_RESCUE 'v' -> the vector of the quarantined bundles whose edits were saved
 */
#ifndef RESCUE_LIST_H
#define RESCUE_LIST_H

#include "codec/rescue_entry.h"
#include "replica/db/kv.h"

/* Store an encoded entry.  It replaces one with the same number. */
enum err rescue_list_put(struct kv *kv, uint64_t number, struct bytes entry) MUST_USE;
/* Return true if this encoded entry has this number, or if the index cannot be read. */
bool rescue_list_has(struct kv *kv, uint64_t number, struct bytes entry);
/*
 * Read the first entry whose number is at least *number, and set *number to its number.  *ret
 * borrows from buffer.  Returns ERR_NOENT if there is none.
 */
enum err rescue_list_next(struct kv *kv, uint64_t *number, struct wr *buffer,
			  struct rescue_entry *ret) MUST_USE;
/* Delete the entries with numbers from first up to, but not including, end. */
enum err rescue_list_delete(struct kv *kv, uint64_t first, uint64_t end) MUST_USE;

enum err rescue_list_set_saved(struct kv *kv, const struct vector *saved) MUST_USE;
/* Return that vector, which the caller owns, or NULL if it is empty or cannot be read. */
struct vector *rescue_list_saved(struct kv *kv);

#endif
