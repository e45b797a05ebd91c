/* SPDX-License-Identifier: MIT */
/* rename.h - change this device's display name */
#ifndef RENAME_H
#define RENAME_H

#include "config/exits.h"
#include "os/ctl.h"

/* Set device.name.  If the daemon runs, have it announce the name, and check that it did. */
enum exits rename_device(const char *name);

/* Report, with the given code, each folder in which the daemon has not announced this name.
 * EXIT_DONE makes those reports warnings. */
enum exits rename_check(struct ctl *c, const char *name, enum exits code);

#endif
