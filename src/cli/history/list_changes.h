/* SPDX-License-Identifier: MIT */
/* list_changes.h - the command "changes" */
#ifndef LIST_CHANGES_H
#define LIST_CHANGES_H

#include "config/exits.h"

/* Print who changed what.  Each argument is as the user typed it, or NULL. */
enum exits list_changes_run(const char *path, const char *since, const char *device);

#endif
