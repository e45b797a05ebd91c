/* SPDX-License-Identifier: MIT */
/* catch_up.h - wait until a folder has the changes of the members that are connected */
#ifndef CATCH_UP_H
#define CATCH_UP_H

#include "os/ctl.h"

/*
 * Wait with a progress bar, for five minutes after a checkpoint has arrived at most.  The daemon
 * catches up in any case.  Returns false if the folder has yet to be loaded from a checkpoint.
 */
bool catch_up(struct ctl *c, const char *folder);

/* Wait on a terminal.  A script waits only if the folder starts from a checkpoint. */
void catch_up_after_join(struct ctl *c, const char *folder);

#endif
