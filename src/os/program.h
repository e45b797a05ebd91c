/* SPDX-License-Identifier: MIT */
/* program.h - find another program to run */
#ifndef PROGRAM_H
#define PROGRAM_H

#include "os/paths.h"

/* Look beside this program (in a build), in ../sbin, and in the PATH.  Sets errno on failure. */
bool program_find(const char *name, char ret[PATHS_MAX]);

#endif
