/* SPDX-License-Identifier: MIT */
/* agenda.h - what this device does next about checkpoints, and what it reports */
#ifndef AGENDA_H
#define AGENDA_H

#include "replica/parts/agree/agree_impl.h"

/* Returns false without memory. */
bool agenda_init(struct node *n);
/* Plan again at this time, or earlier. */
void agenda_schedule(struct node_checkpoint *c, uint64_t usec);
/* Leave a checkpoint alone for some time. */
void agenda_shun(struct node *n, const struct checkpoint_id *id, uint64_t usec);
/* Return true if a checkpoint can be had, and is not shunned.  For struct agreement_choice. */
bool agenda_is_usable(void *node, const struct checkpoint_id *id);
/* Update this device's report.  If candidate is NULL, it keeps its candidate and verdict. */
enum err agenda_issue(struct node *n, const struct checkpoint_id *candidate,
		      enum checkpoint_verdict verdict) MUST_USE;
void agenda_unschedule(struct node_checkpoint *c);
/* These three record the result of the plan. */
void agenda_set_activity(struct node_checkpoint *c, enum checkpoint_activity activity);
void agenda_set_target(struct node_checkpoint *c, const struct checkpoint_id *id);
void agenda_set_behind(struct node_checkpoint *c, bool is_behind);

#endif
