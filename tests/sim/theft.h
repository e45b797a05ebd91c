/* SPDX-License-Identifier: MIT */
/* theft.h - worlds with an owner key, in which an admin's device is stolen */
#ifndef THEFT_H
#define THEFT_H

#include "world.h"

void theft_draw(struct plan *p);

/* Carry out an item from ITEM_OWN to ITEM_RECOVER. */
void theft_item(struct simnode *n, const struct item *item);

/* Check after a step that the stolen device has not become a member again. */
void theft_step(struct simnode *n);

/* Let the owner recover at every device of its own, and check the result. */
void theft_finale(struct world *w, world_run_until *run_until);

#endif
