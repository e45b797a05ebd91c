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
#ifndef PEERFS_SNAPSHOT_H
#define PEERFS_SNAPSHOT_H

#include "replica/tree/view/view.h"

struct snapshot_cursor {
	uint8_t phase;
	uint16_t key_len;
	uint8_t key[KV_KEY_MAX];
	uint64_t latest; /* for an import: the greatest timestamp of a record, or 0 if not known */
};

static inline void snapshot_cursor_set(struct snapshot_cursor *at, unsigned phase, struct bytes key)
{
	assert(key.len <= sizeof(at->key));
	at->phase = (uint8_t)phase;
	at->key_len = (uint16_t)key.len;
	memcpy(at->key, key.at, key.len);
}

/* Make a view keep no history and report no changes, because it only serves to compute a tree. */
void snapshot_skip_history(struct view *v);

/* Note what is deleted now, and would be garbage-collected if all members had seen this state. */
enum err snapshot_mark(struct view *v, struct snapshot_cursor *at) MUST_USE;
/* Drop what was marked, unless a record has concerned it since.  Whole directory trees go.  The
 * same struct view must have marked it and applied those records. */
enum err snapshot_prune(struct view *v, struct snapshot_cursor *at) MUST_USE;

/*
 * Return true if, since the last call, a record has used a deleted inode although its author had
 * seen the deletion.  A view that was imported without that inode would have skipped the record.
 */
bool snapshot_take_revival(struct view *v);

/* Append the next page.  It ends with the register that reaches this many bytes.  With ERR_OK it is
 * the last, and may be empty. */
enum err snapshot_export(struct view *v, struct snapshot_cursor *at, size_t bytes,
			 struct wr *page) MUST_USE;
/*
 * Add a page to a digest that starts as zeros.  The digest does not depend on the page boundaries,
 * or on the order in which the records had arrived.  Returns ERR_MALFORMED.
 */
enum err snapshot_hash(struct bytes page, struct hash *digest) MUST_USE;

/* Add only the marks of saved edits in a page to a view.  They are at the end of a snapshot, so
 * ERR_AGAIN says that the previous page may have more.  Returns ERR_MALFORMED. */
enum err snapshot_import_marks(struct view *v, struct bytes page) MUST_USE;

/* Import the next page into a view that was empty.  It never returns ERR_AGAIN.  The hooks
 * must already know the logs.  The page is not trusted: after a failure the view must be discarded.
 */
enum err snapshot_import(struct view *v, struct snapshot_cursor *at, struct bytes page) MUST_USE;
/* Complete the view after the last page, with the same cursor.  Returns ERR_MALFORMED. */
enum err snapshot_import_end(struct view *v, struct snapshot_cursor *at) MUST_USE;

#endif
