/* SPDX-License-Identifier: MIT */
/* nesting.h - the rule for a mount point inside another folder */
#ifndef NESTING_H
#define NESTING_H

#include "config/exits.h"

/* Refuse an absolute path as a new mount point if another device could unmount it.  If a folder
 * already has that mount point, only warn. */
enum exits nesting_check(const char *dir);

#endif
