/* SPDX-License-Identifier: MIT */
/* proposer.h - make this device's checkpoints, and adopt them once all have approved */
#ifndef PROPOSER_H
#define PROPOSER_H

#include "replica/parts/agree/agree_impl.h"

/* Verify the newest proposal, wait for the approval of this device's, or make one. */
enum err proposer_plan(struct node *n, const struct agreement_choice *choice) MUST_USE;
/* Call this when the base has changed. */
void proposer_reset(struct node_checkpoint *c);

#endif
