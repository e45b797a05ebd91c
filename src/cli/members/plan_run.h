/* SPDX-License-Identifier: MIT */
/* plan_run.h - carry out the plan of "create" or "join" */
#ifndef PEERFS_PLAN_RUN_H
#define PEERFS_PLAN_RUN_H

#include "cli/members/plan.h"

/* Carry out a confirmed plan.  Errors are reported.  Returns EXIT_PARTLY if only some folders of a
 * list have failed. */
enum exits plan_run(struct plan *p);

#endif
