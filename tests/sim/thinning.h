/* SPDX-License-Identifier: MIT */
/* thinning.h - worlds in which a job's checkpoints fill the keepers' disks while members are away
 */
#ifndef THINNING_H
#define THINNING_H

#include "world.h"

constexpr uint32_t THINNING_MIN_BYTES = 4096; /* thin_early_bytes of their devices */

/* Fill in a plan that has only its seed. */
void thinning_draw(struct plan *p);
/* Return true for such a plan. */
bool thinning_is_planned(const struct plan *p);

/* Carry out an ITEM_JOB. */
void thinning_item(struct simnode *n, const struct item *item);
/* Adapt an event to the releases of the devices.  Returns false if the device would skip it. */
bool thinning_admits(struct simnode *n, struct event *ev);

/* Report a new version, so that its blocks are known. */
void thinning_sealed(struct simnode *n, struct bytes manifest);
/* Judge an ACT_FREE. */
void thinning_freed(struct simnode *n, const struct action *a);

#endif
