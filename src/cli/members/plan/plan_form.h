/* SPDX-License-Identifier: MIT */
/* plan_form.h - show a plan, and let the user change and confirm it */
#ifndef PEERFS_PLAN_FORM_H
#define PEERFS_PLAN_FORM_H

#include "cli/members/plan/plan.h"

/* Ask until the user accepts the plan or cancels, which is a reported error.  Nothing is shown if
 * nobody can answer, or if the options leave nothing to decide. */
enum exits plan_form_confirm(struct plan *p);

#endif
