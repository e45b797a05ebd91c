/* SPDX-License-Identifier: MIT */
/*
 * purging.h - purge deleted files, and search the members' stores for them
 *
 * The first device may write a file with a marked name and marked contents.  That file then lives
 * through the faults of the world, like any other, until it is purged.
 */
#ifndef PURGING_H
#define PURGING_H

#include "world.h"

void purging_item(struct simnode *n, enum item_kind kind); /* ITEM_SECRET or ITEM_PURGE */
/* Do the owner's part of a purge or a truncation, after a while: compact, and erase the files. */
void purging_step(struct simnode *n);
void purging_erase(struct simnode *n); /* TIMER_ERASE */
/* Return true if an admin has asked to erase a version: with its file, or as a conflict copy. */
bool purging_concerns(const struct world *w, const struct record *version);

/* Purge the marked file, wait for all members, and check that no trace of it is left. */
void purging_finale(struct world *w, world_run_until *run_until);

#endif
