/* SPDX-License-Identifier: MIT */
/* overview.h - the state of whole folders: a verdict, the problems and a few facts for each */
#ifndef OVERVIEW_H
#define OVERVIEW_H

#include "config/exits.h"

/* Ask the daemon and print the state of the named folder, or of all if name is NULL. */
enum exits overview_show(const char *name);

#endif
