/* SPDX-License-Identifier: MIT */
/* job_control.h - find out whether an interactive shell has started this process */
#ifndef PEERFS_JOB_CONTROL_H
#define PEERFS_JOB_CONTROL_H

/* Return true if this command leads a job, directly or through sudo.  An interactive shell makes
 * each command the leader of a process group, and a script does not. */
bool job_control_is_leader(void);

#endif
