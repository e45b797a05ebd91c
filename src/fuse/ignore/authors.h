/* SPDX-License-Identifier: MIT */
/*
 * authors.h - find out whether other devices have a part in an entry or in its rules
 *
 * Unsharing removes an entry from every other device, and sharing shows it to them.  Either may be
 * advised only where this device's user is the one to decide.  In doubt, an author is another
 * device.  Call these functions without the lock of the trees.
 */
#ifndef AUTHORS_H
#define AUTHORS_H

#include "fuse/ignore/trees.h"

/* Return true if another device has created, or was the last to write, a shared file at or below an
 * entry.  The number of entries that were examined is added to *visits. */
bool authors_has_foreign_file(struct trees *t, const struct shown *entry, uint64_t *visits);

/* Return true if another device may have taken away a rule for a path, which is as trees_path()
 * writes it.  That is so if it has removed a directory above the path, or was the last to write or
 * remove a rule file there.  The removal of a rule file is known as long as the history has it. */
bool authors_may_have_removed_rule(struct trees *t, struct bytes path);

#endif
