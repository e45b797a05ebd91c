/* SPDX-License-Identifier: MIT */
/* checkpoint_job.h - make, verify or try one checkpoint, a slice in each tick */
#ifndef CHECKPOINT_JOB_H
#define CHECKPOINT_JOB_H

#include "replica/parts/agree/agree_impl.h"

void checkpoint_job_cancel(struct node_checkpoint *c);
/* Return true if a job may begin now.  Otherwise schedule another attempt. */
bool checkpoint_job_may_begin(struct node *n);
struct scratch_config checkpoint_job_scratch(struct node *n);
enum err checkpoint_job_begin(struct node *n, const struct maker_config *config) MUST_USE;
/* Begin to verify or try a checkpoint, if a job may begin. */
enum err checkpoint_job_check(struct node *n, const struct checkpoint *x,
			      enum maker_job job) MUST_USE;
/* Report a checkpoint as wrong, to the user and to the members. */
enum err checkpoint_job_object(struct node *n, const struct checkpoint *x) MUST_USE;
/* Run one slice of the job.  After the last one, report the result and free the job. */
enum err checkpoint_job_run(struct node *n) MUST_USE;
/* Begin no job before this time. */
void checkpoint_job_rest(struct node_checkpoint *c, uint64_t until_usec);

#endif
