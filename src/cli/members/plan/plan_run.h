/* SPDX-License-Identifier: MIT */
/* plan_run.h - carry out the plan of "create" or "join" */
#ifndef PEERFS_PLAN_RUN_H
#define PEERFS_PLAN_RUN_H

#include "cli/members/plan/plan.h"

/* Propose a plan for the offers (NULL for PLAN_CREATE), have it confirmed, and carry it out.
 * Errors are reported.  Returns EXIT_PARTLY if only some folders of a list have failed. */
enum exits plan_run(struct plan *p, const struct offers *offers);

#endif
