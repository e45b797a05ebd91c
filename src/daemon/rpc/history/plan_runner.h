/* SPDX-License-Identifier: MIT */
/* plan_runner.h - execute the plans of replica/plans.  Call these functions without the lock. */
#ifndef PEERFS_PLAN_RUNNER_H
#define PEERFS_PLAN_RUNNER_H

#include "folder/host.h"
#include "replica/plans/staged_plan.h"

/* The wait for a file that is being written to become a version. */
#define PLAN_RUNNER_WRITTEN_WAIT ((struct eventcount_limits){.timeout_ms = 15000, .rest_ms = 20})

/* Run a list of actions.  Its error is ERR_BUSY if a file is still being written after that wait,
 * and ERR_UNREACHABLE if no connected device supplies a version. */
void plan_runner_run_actions(struct host *h, struct plan_actions *list);

/* Let a plan produce its next list, and run that.  Returns false if the plan has ended instead. */
bool plan_runner_step(struct host *h, struct staged_plan *plan);

/* Run a plan to its end. */
void plan_runner_run(struct host *h, struct staged_plan *plan);

/* Wait, for a limited time, until the files that have been closed are versions. */
void plan_runner_await_saves(struct host *h);

/*
 * Call attempt(), and repeat it for a short time while it returns false.  It returns false if it
 * has changed nothing because a file is being written.
 *
 * That file may be closed already: close() returns before the daemon learns of it, and the version
 * is stored later still.
 */
void plan_runner_retry_after_saves(struct host *h, bool (*attempt)(void *arg), void *arg);

/* Store a version's missing blocks durably. */
enum err plan_runner_fetch(struct host *h, struct inode_id file, struct dot version) MUST_USE;

#endif
