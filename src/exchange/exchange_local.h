/* SPDX-License-Identifier: MIT */
/*
 * exchange_local.h - read git's files that are on this computer, but outside the folder
 *
 * They are the repository of a linked work tree, and excludes files.  No feed reports their
 * changes, so each question examines them again.
 */
#ifndef PEERFS_EXCHANGE_LOCAL_H
#define PEERFS_EXCHANGE_LOCAL_H

#include "exchange/exchange_tree.h"
#include "os/paths.h"

/* Describe the entry at an absolute path.  Its version changes with its contents.  An entry that
 * the user may not see is absent.  Returns false after a failure. */
bool exchange_local_find(struct bytes path, struct exchange_entry *ret);

/* Append the contents of the file at an absolute path.  Returns false after a failure. */
bool exchange_local_read(struct bytes path, struct wr *to);

/* Append core.excludesFile from the text of a configuration file, or from the user's global files
 * if config.at is NULL.  It counts as unset without git.  Returns false after a failure. */
bool exchange_local_find_excludes(struct bytes config, struct wr *to);

/* Find the path of the user's global excludes file, which need not exist. */
void exchange_local_find_global(char ret[PATHS_MAX]);

/* Return the text of that file, which is kept in an empty buffer; or "" if it cannot be read. */
struct bytes exchange_local_read_global(const char *path, struct wr *buffer);

#endif
