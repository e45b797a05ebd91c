/* SPDX-License-Identifier: MIT */
/* catch_up.h - wait until a folder has the changes of the members that are connected */
#ifndef CATCH_UP_H
#define CATCH_UP_H

#include "config/exits.h"
#include "os/ctl.h"

/*
 * Wait with a progress bar, for five minutes after a checkpoint has arrived at most.  The daemon
 * catches up in any case.  Returns EXIT_NO_SPACE if a full disk stops that, and EXIT_NOT_HERE if
 * the folder has yet to be loaded from a checkpoint, both without a message.
 */
enum exits catch_up(struct ctl *c, const char *folder);

/* Wait for as long as changes arrive, and warn if some are still missing.  Only a full disk is an
 * error. */
enum exits catch_up_after_join(struct ctl *c, const char *folder);

/* Wait up to three seconds for a folder, or for all if it is NULL, and warn if changes are still
 * missing.  This is for a command after which the daemon dials the members. */
void catch_up_briefly(const char *folder);

#endif
