/* SPDX-License-Identifier: MIT */
/*
 * conflicts.h - the conflicts of a tree, one after another
 *
 * Records may be applied between two calls.  What ends before its turn is left out, what comes may
 * be told or not, all else is told; nothing is told twice.
 */
#ifndef CONFLICTS_H
#define CONFLICTS_H

#include "replica/tree/view/view.h"

struct conflict {
	enum conflict_kind kind;
	struct shown s;
};
struct conflicts; /* how far they are told */
struct conflicts *conflicts_new(void); /* NULL: no memory */
void conflicts_free(struct conflicts *c); /* accepts NULL */
/* One step, of a bounded cost.  ERR_OK: *ret is the next; ERR_AGAIN: not found yet; ERR_NOENT: that
 * was the last.  In any order, but the same on all members.  ERR_NOMEM, ERR_IO. */
enum err conflicts_next(struct view *v, struct conflicts *c, struct conflict *ret) MUST_USE;
/* Return true if an entry is a conflict copy that nobody has resolved yet. */
bool conflicts_is_copy(struct view *v, const struct shown *entry);

#endif
