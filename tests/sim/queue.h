/* SPDX-License-Identifier: MIT */
/* queue.h - worlds in which writers take jobs from a queue under "peerfs claim" */
#ifndef QUEUE_H
#define QUEUE_H

#include "world.h"

void queue_draw(struct plan *p);

/* Carry out an ITEM_CLAIM. */
void queue_item(struct simnode *n, const struct item *item);

/* Let a device's command go on at its TIMER_CLAIM. */
void queue_timer(struct simnode *n);

/* End the faults and all commands.  Then check that a job runs while a minority is away. */
void queue_finale(struct world *w, world_run_until *run_until);

#endif
