/* SPDX-License-Identifier: MIT */
/*
 * rebuilding.h - rebuild a device's tree, as folder/hostrebuild.c does
 *
 * In worlds with checkpoints a rebuild runs in slices, between which anything may happen.
 */
#ifndef REBUILDING_H
#define REBUILDING_H

#include "world.h"

/* Rebuild the tree if it is due, or begin to.  Actions are added to those of the running step. */
void rebuilding_start(struct simnode *n, bool at_once);
/* Do the next slice (TIMER_REBUILD).  Returns true if the rebuild is over; n->acts has its actions.
 */
bool rebuilding_go_on(struct simnode *n);

#endif
