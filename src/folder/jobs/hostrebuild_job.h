/* SPDX-License-Identifier: MIT */
/* hostrebuild_job.h - rebuild a large tree in the background.  Call these without the folder lock.
 */
#ifndef HOSTREBUILD_JOB_H
#define HOSTREBUILD_JOB_H

struct host;

/* Allow rebuilds in the background. */
void hostrebuild_job_enable(struct host *h);

#endif
