/* SPDX-License-Identifier: MIT */
/* dirs.h - where directories are, which live, and which are shown as one (rules 1, 4, 5) */
#ifndef DIRS_H
#define DIRS_H

#include "replica/tree/cells.h"

void dirs_add_root(struct view *v);
/* A directory's inode record came. */
void dirs_add(struct view *v, struct inode_id id, struct stamp born, const struct place *birth);
/* Its link registers changed by record r. */
void dirs_update(struct view *v, const struct record *r);
/* Count link record r in the directories that it changes, if its timestamp is far ahead of its
 * time.  Such timestamps do not order concurrent changes by time, so the latest change may not be
 * the one that sets the mtime.  The count is the mtime's fraction of a millisecond: it changes the
 * mtime all the same, and does not depend on the order of arrival. */
void dirs_note_link(struct view *v, const struct record *r);
/* A name came to stand in directory id, or left it; of the record with that time. */
void dirs_gain(struct view *v, struct inode_id id, int64_t wall_ms, uint64_t t);
void dirs_lose(struct view *v, struct inode_id id, int64_t wall_ms, uint64_t t);

/*
 * Compute the derived rows of directories whose registers come from a snapshot.  Each function must
 * have been called for all directories before the next one is.  They may flush the write set.
 */
void dirs_restore_candidates(struct view *v, const struct inode_row *dir);
/* Return false if the places of birth do not lead to the root. */
bool dirs_restore_birth(struct view *v, struct inode_id id);
void dirs_restore_level(struct view *v, struct inode_id id);
/* Make a directory live if it should be and is not.  Then return true, and set *id to its parent,
 * which needs the same call. */
bool dirs_restore_life(struct view *v, struct inode_id *id);

static inline const struct place *dirs_effective(const struct dir_row *d) /* not of the root */
{
	return &d->cands[d->level];
}
bool dirs_parent(struct view *v, struct inode_id id, struct inode_id *ret); /* view_parent() */
bool dirs_live(struct view *v, struct inode_id id);
/* Whether any directories are united at all. */
bool dirs_any_union(struct view *v);
/* All that are shown as one with the live directory id; false: it is not shown. */
bool dirs_parts(struct view *v, struct inode_id id, struct parts *ret);
void dirs_parts_fini(struct parts *p);
void dirs_forget_cache(struct view *v);
void dirs_check(struct view *v); /* asserts that what is cached is what the rows say */
struct walk dirs_children(struct inode_id parent, struct bytes name);
/* The next live directory standing at that place, with its stamp of birth. */
bool dirs_children_next(struct view *v, struct walk *w, struct inode_id *id, struct stamp *born);

#endif
