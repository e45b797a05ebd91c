/* SPDX-License-Identifier: MIT */
/* plan_hand_overs.h - add "peerfs daemon restart" to a plan, with files that stay open across it */
#ifndef PLAN_HAND_OVERS_H
#define PLAN_HAND_OVERS_H

#include "plan.h"

/* Change a finished plan, which may be a script's.  The seed decides all changes. */
void plan_hand_overs_add(struct plan *p, uint64_t seed);

#endif
