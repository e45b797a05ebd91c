/* SPDX-License-Identifier: MIT */
/* plan_checkpoints.h - turn the plan of any world into that of a world with checkpoints */
#ifndef PLAN_CHECKPOINTS_H
#define PLAN_CHECKPOINTS_H

#include "plan.h"

/* The items are unsorted afterwards. */
void plan_checkpoints_draw(struct plan *p, const struct options *o);

#endif
