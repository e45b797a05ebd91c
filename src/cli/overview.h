/* SPDX-License-Identifier: MIT */
/* overview.h - the state of whole folders: a verdict, the problems and a few facts for each */
#ifndef OVERVIEW_H
#define OVERVIEW_H

#include "config/exits.h"

/* Ask the daemon and print the state of the named folder, or of all if name is NULL.  verbose lists
 * every problem under its folder, and adds the store, each member and the daemon. */
enum exits overview_show(const char *name, bool verbose);

#endif
