/* SPDX-License-Identifier: MIT */
/* place.h - what a name, a directory and an id show */
#ifndef PLACE_H
#define PLACE_H

#include "replica/tree/merge/overlay.h"

/* ret must be zeroed or finished.  ERR_NOENT, ERR_NOTDIR; failures. */
enum err place_lookup(struct view *v, struct inode_id dir, struct bytes name,
		      struct showing *ret) MUST_USE;
enum err place_next(struct view *v, struct inode_id dir, struct bytes after,
		    struct showing *ret) MUST_USE;
/* The entry that shows the name in that row; ERR_NOENT: it is hidden. */
enum err place_of_name(struct view *v, const struct place_row *p, struct showing *ret) MUST_USE;
/* One shown entry of an id: directory, inode or copy. */
enum err place_find(struct view *v, struct inode_id id, struct showing *ret) MUST_USE;
/* The k-th, from 0, as an inode may have several names. */
enum err place_find_kth(struct view *v, struct inode_id id, uint32_t k,
			struct showing *ret) MUST_USE;

/*
 * Whether s was edited under the name that it had in the same directory, while something else was
 * put there, neither having seen the other: an editor that keeps the old file as a backup does so.
 * The edit follows the file, as always; who made it looks elsewhere.  other: what stands there;
 * moved: the record that renamed s.
 */
bool place_renamed(struct view *v, const struct shown *s, struct shown *other,
		   struct origin *moved);

#endif
