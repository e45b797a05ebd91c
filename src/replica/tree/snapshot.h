/* SPDX-License-Identifier: MIT */
/*
 * snapshot.h - the registers of a tree in a portable format: peerfs-snapshot(5)
 *
 * A snapshot is a sequence of pages.  A view that has imported them shows the same tree as the
 * view that exported them, and the two stay equal under the same further records.
 *
 * Each function does a few milliseconds of work, and returns ERR_AGAIN if it must be called again.
 * Each loop starts with a zeroed cursor.  Nothing else may change the view during a loop.
 */
#ifndef SNAPSHOT_H
#define SNAPSHOT_H

#include "replica/tree/view.h"

struct snapshot_cursor {
	uint8_t phase;
	uint16_t key_len;
	uint8_t key[KV_KEY_MAX];
};

/* Make a view keep no history, because it only serves to compute a snapshot. */
void snapshot_skip_history(struct view *v);

/* Note what is deleted now, and would be garbage-collected if all members had seen this state. */
enum err snapshot_mark(struct view *v, struct snapshot_cursor *at) MUST_USE;
/* Drop what was marked, unless a record has concerned it since.  Whole directory trees go. */
enum err snapshot_prune(struct view *v, struct snapshot_cursor *at) MUST_USE;

/* Append the next page, of about this many bytes.  With ERR_OK it is the last, and may be empty. */
enum err snapshot_export(struct view *v, struct snapshot_cursor *at, size_t bytes,
			 struct wr *page) MUST_USE;
/*
 * Add a page to a digest that starts as zeros.  The digest does not depend on the page boundaries,
 * or on the order in which the records had arrived.  Returns ERR_MALFORMED.
 */
enum err snapshot_hash(struct bytes page, struct hash *digest) MUST_USE;

/* Import the next page into a view that was empty.  It never returns ERR_AGAIN.  The page is not
 * trusted: after ERR_MALFORMED the view must be discarded. */
enum err snapshot_import(struct view *v, struct snapshot_cursor *at, struct bytes page) MUST_USE;
/* Complete the view after the last page, with the same cursor.  Returns ERR_MALFORMED. */
enum err snapshot_import_end(struct view *v, struct snapshot_cursor *at) MUST_USE;

#endif
