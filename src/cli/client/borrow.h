/* SPDX-License-Identifier: MIT */
/* borrow.h - take space from a store's reserve, so that a command works on a full disk */
#ifndef BORROW_H
#define BORROW_H

#include "os/paths.h"

/* Free a little space for the configuration or the daemon's own files.  The daemon takes it back
 * when it can.  Returns false if no store has any left. */
bool borrow_space(const struct paths *p);

#endif
