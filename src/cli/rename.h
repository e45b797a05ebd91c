/* SPDX-License-Identifier: MIT */
/* rename.h - change this device's display name */
#ifndef RENAME_H
#define RENAME_H

#include "prog/exits.h"

/* Set device.name.  If the daemon runs, have it announce the name, and check that it did. */
enum exits rename_device(const char *name);

#endif
