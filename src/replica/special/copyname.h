/* SPDX-License-Identifier: MIT */
/* copyname.h - decide whether the name of a file shows it to be a copy of another one */
#ifndef PEERFS_COPYNAME_H
#define PEERFS_COPYNAME_H

#include "base/bytes.h"

/* Return true if a name contains the original's, without its leading dot and its extension.  A file
 * is no copy of its own backup or temporary file, as "a.txt" is not of "a.txt.bak". */
bool copyname_matches(struct bytes name, struct bytes original);

/* Return the length of a prefix of a candidate's name that no original of the name starts with, or
 * 0 if there is none.  A search through sorted names can skip all that have this prefix. */
size_t copyname_excluded_prefix(struct bytes name, struct bytes candidate);

#endif
