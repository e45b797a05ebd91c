/* SPDX-License-Identifier: MIT */
/* catch_up.h - wait until a folder has the changes of the members that are connected */
#ifndef CATCH_UP_H
#define CATCH_UP_H

#include "os/ctl.h"

/* Wait for five minutes at most, with a progress bar.  The daemon catches up in any case. */
void catch_up(struct ctl *c, const char *folder);

#endif
