/* SPDX-License-Identifier: MIT */
/* plan_checkpoints.h - turn the plan of any world into that of a world with checkpoints */
#ifndef PLAN_CHECKPOINTS_H
#define PLAN_CHECKPOINTS_H

#include "plan.h"

/* The items are unsorted afterwards. */
void plan_checkpoints_draw(struct plan *p, const struct options *o);
/* Add a device that is retired and invited again, or restored from an image, len after a time. Some
 * plans have no device for that, and stay as they are. */
void plan_checkpoints_add_return(struct plan *p, uint64_t seed, uint64_t from, uint64_t len);

#endif
