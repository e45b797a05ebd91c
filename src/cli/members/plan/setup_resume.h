/* SPDX-License-Identifier: MIT */
/* setup_resume.h - finish the plan of a "create" or "join" that was interrupted */
#ifndef PEERFS_SETUP_RESUME_H
#define PEERFS_SETUP_RESUME_H

#include "cli/members/setup.h"

/* Return true if a folder has such a plan. */
bool setup_resume_is_due(const char *name);

/* Make its full copy and its offers.  Call it when the folder is mounted and has its files.  choice
 * overrides the plan unless it is SETUP_UNDECIDED.  Errors are reported. */
enum exits setup_resume(const char *name, enum setup_choice choice);

#endif
