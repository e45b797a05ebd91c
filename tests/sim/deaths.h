/* SPDX-License-Identifier: MIT */
/* deaths.h - worlds in which devices die for good */
#ifndef DEATHS_H
#define DEATHS_H

#include "world.h"

/* Fill in a plan that has only its seed. */
void deaths_draw(struct plan *p);
/* Carry out ITEM_SAVE, ITEM_DIE or ITEM_BURY. */
void deaths_item(struct simnode *n, const struct item *item);
/* Report a new version, so that its blocks are known.  A save is synced, as editors do. */
void deaths_sealed(struct simnode *n, struct bytes manifest);
/* Judge what a step has deleted. */
void deaths_step(struct simnode *n);

#endif
