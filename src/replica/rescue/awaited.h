/* SPDX-License-Identifier: MIT */
/* awaited.h - find the awaited versions (tree/merge/unread.h) in the history */
#ifndef AWAITED_H
#define AWAITED_H

#include "codec/rescue_entry.h"
#include "replica/tree/history/history.h"

struct awaited_search { /* it starts zeroed */
	struct rkey row; /* the last one that is finished */
	/* If the tree has forgotten the file of the next row, the search for its last name: */
	struct walk names;
	struct history_name name;
};

/*
 * Look at one row.  If it has an awaited version, set *ret_version, and append an encoded struct
 * rescue_entry to *ret_entry.  The tree may change between two calls.  Returns ERR_NOENT after the
 * last row.
 */
enum err awaited_search_step(struct view *v, struct awaited_search *s, struct dot *ret_version,
			     struct wr *ret_entry) MUST_USE;

/* Return true if the version of an entry is awaited. */
bool awaited_has_entry(struct view *v, const struct rescue_entry *entry);
/* Return true if that version may overwrite a file: see unread_mark_substitute(). */
bool awaited_may_replace(struct view *v, const struct rescue_entry *entry, struct inode_id file);

#endif
