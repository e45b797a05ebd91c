/* SPDX-License-Identifier: MIT */
/*
 * vary.h - random variations of a script
 *
 * A script reaches a state that few random worlds reach, and related bugs are often one fault or
 * one edit away from it.  A variation adds such items near the existing ones, and moves or removes
 * a few of those.  It may also add a returning device, and change the network's delay, whether
 * bundles are sent before they are synced, and the size of the log that triggers a checkpoint.
 */
#ifndef VARY_H
#define VARY_H

#include "plan.h"

/* Change a few items of a plan.  The same plan and seed always give the same result. */
void vary_plan(struct plan *p, uint64_t seed);

#endif
