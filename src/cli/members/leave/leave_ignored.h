/* SPDX-License-Identifier: MIT */
/* leave_ignored.h - name the ignored files that leaving a folder deletes */
#ifndef LEAVE_IGNORED_H
#define LEAVE_IGNORED_H

#include "config/exits.h"
#include <stdint.h>

/* Print the topmost ignored paths of a folder on standard error, up to a screenful.  Returns how
 * many there are, or 0 after reporting an error. */
uint64_t leave_ignored_name(const char *folder);

/* A copy of the mount lacks the shared files that ignored ones hide.  Name those on the last
 * member, and fail unless force is true. */
enum exits leave_ignored_check_hidden(const char *folder, bool force);

#endif
