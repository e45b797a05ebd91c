/* SPDX-License-Identifier: MIT */
/* aging.h - what happens only in worlds that collect: days pass, users collect and restore */
#ifndef AGING_H
#define AGING_H

#include "world.h"

void aging_item(struct simnode *n, const struct item *item); /* ITEM_SKIP and later kinds */
void aging_step(struct simnode *n); /* Call it after every step. */

/* Let more than the longest retention time pass.  In round 0, only a little less than the shortest
 * one passes, after which nothing recent may be gone. */
void aging_pass_retention(struct world *w, uint32_t round);
/* Return true if no member stores a block that no file needs, and helpers have all the others. */
bool aging_is_clean(struct world *w, char *why, size_t size);

/* Run "gc --force" on the members that have a file which can never reach a keeper. */
void aging_give_up_held(struct world *w);

#endif
