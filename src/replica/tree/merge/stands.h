/* SPDX-License-Identifier: MIT */
/* stands.h - what stands at one name of a directory, and who of it is shown (rules 2 and 7) */
#ifndef STANDS_H
#define STANDS_H

#include "replica/tree/merge/dirs.h"
#include "replica/tree/merge/reg.h"

struct rival { /* a name at a place */
	struct name_id n;
	struct inode_id i;
	struct stamp at;
	uint8_t flags;
	enum inode_type type;
	int32_t behind; /* -1: shown */
};
struct group { /* all that stands at one place of a shown directory */
	uint32_t count, room;
	struct rival *at;
	bool has_dir;
	struct inode_id dir;
};
#define auto_group __attribute__((cleanup(stands_fini))) struct group

/* Rows of TABLE_PLACE follow the registers: before and after, NULL for nothing there. */
void stands_move(struct view *v, const struct place_row *before, const struct place_row *after,
		 const struct record *r);
/* Touch the places of i where something is contested: its versions changed. */
void stands_touch_names(struct view *v, const struct inode_row *i);
/* Bring the marks of contested places up to date for all that was touched. */
void stands_mark_touched(struct view *v);
bool stands_contested(struct view *v, struct inode_id parent, struct bytes name);
/* The same of a name in a shown directory, whose parts may have marks none of them has alone. */
bool stands_contested_in(struct view *v, const struct parts *parts, struct bytes name);
/* Whether one of the first count parts has a mark there. */
bool stands_marked(struct view *v, const struct parts *parts, uint32_t count, struct bytes name);

void stands_check(struct view *v, struct inode_id parent, struct bytes name); /* asserts I1 there */

/* All that stands at name, the first shown in front; g must be zeroed.  False: nothing. */
bool stands_get(struct view *v, const struct parts *parts, struct bytes name, struct group *g);
void stands_fini(struct group *g);
/* Whether anything stands there, in one directory or in one of several. */
bool stands_in(struct view *v, struct inode_id dir, struct bytes name);
bool stands_taken(struct view *v, const struct parts *parts, struct bytes name);
/* The first name that stands in one directory at or behind from; false: none. */
bool stands_from(struct view *v, struct inode_id dir, struct bytes from, struct wr *ret);

/* Entries.  A showing given in must be zeroed or finished. */
void stands_showing_fini(struct showing *s);
void stands_showing_copy(struct view *v, struct showing *to, const struct showing *from);
void stands_set_nominal(struct shown *s, struct bytes name);
void stands_set_pref(struct showing *s, struct bytes name);
void stands_show_dir(struct showing *ret, struct inode_id at, struct bytes name,
		     struct inode_id id);
/* The k-th of a group, which is shown, in directory at, under its nominal name. */
void stands_show(struct view *v, struct showing *ret, struct inode_id at, struct bytes name,
		 const struct group *g, uint32_t k);

static inline struct bytes stands_shown_name(const struct showing *s)
{
	return (struct bytes){s->s.name, s->s.name_len};
}
static inline struct bytes stands_row_name(const struct place_row *p)
{
	return (struct bytes){p->name, p->name_len};
}

#endif
