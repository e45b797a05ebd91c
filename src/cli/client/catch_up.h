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

/* Wait on a terminal.  A script waits only if the folder starts from a checkpoint.  Only a full
 * disk is an error. */
enum exits catch_up_after_join(struct ctl *c, const char *folder);

#endif
