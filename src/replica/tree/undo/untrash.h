/* SPDX-License-Identifier: MIT */
/* untrash.h - move an entry out of the trash if it has work that the trashing device had not seen
 */
#ifndef UNTRASH_H
#define UNTRASH_H

#include "replica/tree/undo/unchanged.h"
#include "replica/tree/view/trash.h"

struct untrash { /* progress with one entry; zeroed at first */
	enum { UNTRASH_START, UNTRASH_FIND_WORK, UNTRASH_FIND_HOME, UNTRASH_DONE } phase;
	struct trash_walk walk;
	struct spot home; /* the latest location outside the bins, as far as it is known */
	uint64_t home_t; /* when the entry left it, if it comes from the history */
	bool is_home_final; /* the registers name it, so the history is not searched */
};

/* Add the entries that a change may have given unseen work to *ret.  ERR_NOMEM, ERR_IO. */
enum err untrash_note(struct view *v, const struct change *c, struct ids *ret) MUST_USE;
/* Add all entries that may have unseen work to *ret.  ERR_NOMEM, ERR_IO. */
enum err untrash_list(struct view *v, struct ids *ret) MUST_USE;

/* Do a bounded part of the repair.  An inode that is no entry of the trash needs none.  The errors
 * are those of local operations. */
enum err untrash_pass(struct view *v, const struct emitter *e, const struct unchanged_hooks *hooks,
		      struct inode_id id, struct untrash *progress) MUST_USE;

#endif
