/* SPDX-License-Identifier: MIT */
/*
 * overlay.h - the derived entries of a directory: losers and copies, and their names (rules 6, 8)
 *
 * What is handed out is borrowed until a record is applied.  NULL is an overlay without entries.
 */
#ifndef OVERLAY_H
#define OVERLAY_H

#include "replica/tree/merge/stands.h"

struct overlay;
/* Told of each name that shows another derived entry than before, or none; was NULL: had none. */
struct overlay_watch {
	void (*tell)(void *arg, struct inode_id dir, struct bytes name, const struct shown *was);
	void *arg;
};

/* Of the shown directory that consists of parts.  False: v->bad. */
bool overlay_get(struct view *v, const struct parts *parts, const struct overlay **ret);
/* Of the one that dir is part of.  False: it is not shown, or v->bad. */
bool overlay_of(struct view *v, struct inode_id dir, const struct overlay **ret);
const struct showing *overlay_at(const struct overlay *o, struct bytes name);
/* The first with a name > after (len 0: the first). */
const struct showing *overlay_next(const struct overlay *o, struct bytes after);
/* The next that hangs on name, because it is derived from what stands there or asked for that name
 * itself; *at is 0 at first. */
const struct showing *overlay_hanging(const struct overlay *o, struct bytes name, uint64_t *at);

/* The rows have changed at v->touched: so do the entries that hang on it in that directory. */
void overlay_follow(struct view *v, const struct parts *parts, const struct overlay_watch *w);
void overlay_forget(struct view *v, struct inode_id dir);
void overlay_forget_all(struct view *v);
void overlay_trim(struct view *v); /* when there are too many, all are forgotten */
void overlay_check(struct view *v); /* asserts I2 */

#endif
