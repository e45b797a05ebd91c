/* SPDX-License-Identifier: MIT */
/*
 * ignoring.h - the mount's part in src/replica/content/first_versions.h, and its checks
 *
 * In a world that "withholds", all new files may wait, and programs copy projects whose rule file
 * comes last.  It names the file "key".  The simulated mount answers late or never, and its move to
 * the ignored tree is only the removal of the shared name.
 */
#ifndef IGNORING_H
#define IGNORING_H

#include "world.h"

/* Let the file or directory of a user's EV_MAKE wait, in such a world. */
void ignoring_allow_wait(struct simnode *n, struct event *ev);

/* Perhaps copy a project into a directory that a user has just made. */
void ignoring_copy(struct simnode *n, struct inode_id dir);

void ignoring_asked(struct simnode *n, uint64_t question); /* ACT_JUDGE_FILL */
void ignoring_judge(struct simnode *n, uint64_t question); /* TIMER_JUDGE */

/* Check that no draft waits without a limit, and that a moved one never becomes a version. */
void ignoring_step(struct simnode *n);

#endif
