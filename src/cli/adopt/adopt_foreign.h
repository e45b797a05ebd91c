/* SPDX-License-Identifier: MIT */
/* adopt_foreign.h - a directory that another sync program uses */
#ifndef ADOPT_FOREIGN_H
#define ADOPT_FOREIGN_H

#include "base/wr.h"
#include "config/exits.h"

/* Warn if a directory has the marker or the ignore rules of another sync program. */
void adopt_foreign_warn(const char *dir);

/* Append rules for the lines of a .stignore, which ends with a newline. */
void adopt_foreign_translate(struct bytes text, struct wr *to);

/* Return true if a directory has a .stignore. */
bool adopt_foreign_has_rules(const char *dir);

/* Add that to the directory's rules for this device.  A failure is reported. */
enum exits adopt_foreign_copy_rules(const char *dir);

/* For "mount --adopt" on a terminal, offer to do so.  Then call adopt_gitignore_offer(). */
enum exits adopt_foreign_offer_rules(const char *dir, bool is_new_folder);

#endif
