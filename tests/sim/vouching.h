/* SPDX-License-Identifier: MIT */
/* vouching.h - read blocks for receipts, and check the reason of every drop against the disks */
#ifndef VOUCHING_H
#define VOUCHING_H

#include "world.h"

/* Answer the waiting requests for receipts from the node's disk. */
void vouching_read(struct simnode *n);
/* Note which blocks of an EV_OFFER are on the node's disk.  Older releases answer only that. */
void vouching_offered(struct simnode *n, const struct event *offer);
/* Check an ACT_FREE. */
void vouching_check_drop(struct simnode *n, const struct action *a);

#endif
