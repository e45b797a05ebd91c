/* SPDX-License-Identifier: MIT */
/*
 * dropped.h - the list of the files whose last changes were lost when a store was replaced
 *
 * The daemon that has lost the changes is about to end, so it leaves the list in the restored
 * store.  It has one path on each line, and stays until the user removes it.
 */
#ifndef PEERFS_DROPPED_H
#define PEERFS_DROPPED_H

#include "base/err.h"
#include "base/wr.h"

#define DROPPED_FILE "dropped"

/* Append a path to lines.  Its control characters become question marks. */
void dropped_put_line(struct wr *lines, const char *path);

/* Add lines to the list of a store, durably. */
enum err dropped_add(const char *store, struct bytes lines) MUST_USE;

/* Return the lines of a store's list as a new string, or NULL if it has none. */
char *dropped_read(const char *store);

#endif
