/* SPDX-License-Identifier: MIT */
/* move.h - rename, exchange and removal of entries */
#ifndef MOVE_H
#define MOVE_H

#include "replica/tree/write/pin.h"

/* Take away a shown non-directory, but being about to move over it. */
void move_remove(struct op *op, const struct showing *s, const struct but *but);
/*
 * Editors save in this way, too: the old file is moved aside, another written at its name, the old
 * one removed.  Others must hear that as what it is, one file taking the other's place.  So when s
 * goes, a file that this device has put where it had moved s from, in the same directory and a
 * minute ago at most, inherits s's name, as if it had been renamed over s there.  Nothing changes
 * here.
 */
bool move_heir(struct op *op, const struct showing *s, struct showing *ret);
void move_inherit(struct op *op, const struct showing *s, const struct showing *heir);
void move_remove_dir(struct op *op, const struct showing *s);
bool move_dir_empty(struct op *op, struct inode_id dir);
/* s to place at; t: what is there, or NULL.  All checks are done by the caller. */
void move_file(struct op *op, const struct showing *s, const struct showing *t,
	       const struct place *at);
void move_dir(struct op *op, const struct showing *s, const struct showing *t,
	      const struct place *at);
void move_exchange(struct op *op, const struct showing *s, const struct showing *t);
/* Whether shown directory dir is below, or is, the directory s. */
bool move_within(struct op *op, const struct showing *s, struct inode_id dir);

#endif
