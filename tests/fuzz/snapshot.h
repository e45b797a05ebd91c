/* SPDX-License-Identifier: MIT */
/* snapshot.h - keep a copy of a small directory tree in memory.  Any failure ends the program. */
#ifndef SNAPSHOT_H
#define SNAPSHOT_H

#include "base/wr.h"

/* Append everything below a directory to the empty *ret. */
void snapshot_take(const char *dir, struct wr *ret);

/* Replace everything below a directory by a snapshot.  The directory keeps its inode. */
void snapshot_restore(const char *dir, const struct wr *snapshot);

#endif
