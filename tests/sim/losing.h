/* SPDX-License-Identifier: MIT */
/* losing.h - the check of "leave" and "retire", judged from the simulated disks */
#ifndef LOSING_H
#define LOSING_H

#include "world.h"

/* Add ITEM_LOSE to some plans. */
void losing_draw(struct plan *p);
/* Let a device check whether the folder can do without the device with this number. */
void losing_item(struct simnode *n, uint64_t subject);
void losing_timer(struct simnode *n, const struct timer *t);

#endif
