/* SPDX-License-Identifier: MIT */
/* forget.h - what no record to come can concern any more, and when it may go (peerfs-merge(7)) */
#ifndef FORGET_H
#define FORGET_H

#include "replica/tree/merge/reg.h"

/* Records changed something of inode id: list it, or take it off. */
void forget_follow(struct view *v, struct inode_id id);
/* Directories that v->named tells of are named more or less often; those nobody names are listed.
 */
void forget_settle(struct view *v);

/* Return true for a removal that has no part in where a file is.  named: it has a live name. */
bool forget_is_idle(struct view *v, const struct inode_row *i, bool named,
		    const struct link_head *h);
/* Delete an inode that is gone, with all its registers, whether it is listed or not. */
void forget_inode_now(struct view *v, struct inode_row *i);

/* As view_forget() and view_forgetting(); other failures are in v->bad. */
enum err forget_step(struct view *v, const struct forget_below *b, struct forgotten *ret) MUST_USE;
struct vector *forget_below(struct view *v); /* as view_forgot() */
void forget_count(struct view *v, struct forgetting *ret);
void forget_check(struct view *v); /* asserts I1 to I3; costs a walk */

#endif
