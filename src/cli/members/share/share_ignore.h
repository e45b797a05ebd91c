/* SPDX-License-Identifier: MIT */
/* share_ignore.h - make the ignore rules of a directory apply in a folder of its own */
#ifndef PEERFS_SHARE_IGNORE_H
#define PEERFS_SHARE_IGNORE_H

#include "base/wr.h"

/*
 * Append the lines of a rule file that concern a directory, as they would be written in that
 * directory.  Comments and the lines about other directories are dropped, because they can name
 * private things.  dir is relative to the rule file, and "" for its own directory.  If memory runs
 * out, lines->bad is set.
 */
void share_ignore_rebase(struct bytes file, const char *dir, struct wr *lines);

#endif
