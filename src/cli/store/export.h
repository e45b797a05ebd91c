/* SPDX-License-Identifier: MIT */
/* export.h - write the files of a store to a plain directory; offline.h says how it is named */
#ifndef EXPORT_H
#define EXPORT_H

#include "config/exits.h"

/* The tree into dir, which is made, or empty.  EXIT_PARTLY: not all of it is here, or could be
 * written; what is not is named. */
enum exits export_run(const char *name, const char *dir, const char *recovery_key);

#endif
