/* SPDX-License-Identifier: MIT */
/* dates.h - worlds in which the access of members ends on dates */
#ifndef DATES_H
#define DATES_H

#include "world.h"

void dates_draw(struct plan *p);

/* Carry out an ITEM_UNTIL. */
void dates_item(struct simnode *n, const struct item *item);

/* Check the dates that a device has, and the actions of its step, which are not carried out yet. */
void dates_step(struct simnode *n);

/* End the faults, and let the first device remove every date. */
void dates_lift(struct world *w);

#endif
