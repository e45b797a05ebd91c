/* SPDX-License-Identifier: MIT */
/* adopt_gitignore.h - offer to ignore the directories that git ignores */
#ifndef ADOPT_GITIGNORE_H
#define ADOPT_GITIGNORE_H

#include "config/exits.h"
#include <stdbool.h>

/* List such directories in all work trees below dir, and ask whether to add them to its rules.
 * This needs a terminal.  It does nothing if git is not installed. */
enum exits adopt_gitignore_offer(const char *dir, bool is_new_folder);

#endif
