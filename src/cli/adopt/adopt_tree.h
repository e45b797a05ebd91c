/* SPDX-License-Identifier: MIT */
/* adopt_tree.h - copy or move a whole tree into the target of a job */
#ifndef ADOPT_TREE_H
#define ADOPT_TREE_H

#include "cli/adopt/adopt_job.h"

/* Do what the job's log does not have yet.  The outcome is in job->report and job->stopped. */
void adopt_tree(struct adopt_job *job);

#endif
