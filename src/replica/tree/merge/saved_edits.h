/* SPDX-License-Identifier: MIT */
/*
 * saved_edits.h - which lost edits a returning device has written into the tree again
 *
 * Several devices may have an edit that a checkpoint lacks.  The first to return writes a copy, and
 * in the same operation a record with the edit's mark, which is a hash.  The others find the mark
 * and write nothing, even if the copy has been deleted since.  A device may return at any time, so
 * marks are never collected, and every snapshot has them.
 */
#ifndef PEERFS_SAVED_EDITS_H
#define PEERFS_SAVED_EDITS_H

#include "replica/tree/rows.h"

#define REC_SAVED 9 /* a record kind; codec/record carries its body as an unknown one */
#define SAVED_EDITS_MARK_LEN 16

struct saved_edits_mark {
	uint8_t b[SAVED_EDITS_MARK_LEN];
};

/* Compute a mark: see "Saved record" in peerfs-store(5). */
enum mark_kind { MARK_OF_EDIT = 1, MARK_OF_NEW_FILE, MARK_OF_UNREAD, MARK_OF_SUBSTITUTE };
struct saved_edits_mark saved_edits_make(enum mark_kind kind, struct dot id, uint64_t t,
					 struct bytes content);

/* Write the record that adds a mark. */
enum err saved_edits_emit(const struct emitter *emitter,
			  const struct saved_edits_mark *mark) MUST_USE;
/* Add the mark of a REC_SAVED.  Return false if it is known, or if the body is not a mark. */
bool saved_edits_apply(struct view *v, const struct record *r);

void saved_edits_add(struct view *v, const struct saved_edits_mark *mark);
bool saved_edits_has(struct view *v, const struct saved_edits_mark *mark);
/* Find the lowest mark above another, or the lowest of all for NULL.  Return false if none is. */
bool saved_edits_next(struct view *v, const struct saved_edits_mark *after,
		      struct saved_edits_mark *ret);

#endif
