/* SPDX-License-Identifier: MIT */
/* keeping.h - devices keep, stop keeping, pin and evict, and their caches fill up */
#ifndef KEEPING_H
#define KEEPING_H

#include "simnode.h"

void keeping_item(struct simnode *n, enum item_kind kind); /* ITEM_KEEP to ITEM_EVICT */
void keeping_set_policy(struct simnode *n); /* after EV_START, and for TIMER_MEASURE */
bool keeping_may_be_full(const struct simnode *n); /* it is a keeper with a small disk */
void keeping_step(struct simnode *n); /* Call it after every step. */
/* Return true if a block that has arrived is to be stored, and false if it is streamed. */
bool keeping_stores(struct simnode *n, const struct hash *name, uint32_t bytes);

/* Return true if the node has a metered connection, and tunnels to the other site. */
bool keeping_travels(const struct simnode *n);

#endif
