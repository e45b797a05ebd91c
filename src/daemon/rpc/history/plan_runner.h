/* SPDX-License-Identifier: MIT */
/* plan_runner.h - execute the plans of replica/plans.  Call these functions without the lock. */
#ifndef PEERFS_PLAN_RUNNER_H
#define PEERFS_PLAN_RUNNER_H

#include "folder/host.h"
#include "replica/plans/staged_plan.h"

/* The wait until the writes to an open file become a version.  save_wait.h waits for
 * closed files. */
#define PLAN_RUNNER_OPEN_WAIT ((struct eventcount_limits){.timeout_ms = 15000, .rest_ms = 20})

/* Run a list of actions.  Its error is ERR_BUSY if a file is still being written after that wait,
 * and ERR_UNREACHABLE if no connected device supplies a version. */
void plan_runner_run_actions(struct host *h, struct plan_actions *list);

/* Let a plan produce its next list, and run that.  Returns false if the plan has ended instead. */
bool plan_runner_step(struct host *h, struct staged_plan *plan);

/* Run a plan to its end. */
void plan_runner_run(struct host *h, struct staged_plan *plan);

/* Store a version's missing blocks durably. */
enum err plan_runner_fetch(struct host *h, struct inode_id file, struct dot version) MUST_USE;

#endif
