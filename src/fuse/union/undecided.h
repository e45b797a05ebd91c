/* SPDX-License-Identifier: MIT */
/*
 * undecided.h - share the files that were made while a rule file above them could not be read
 *
 * route.c makes such a file in the ignored tree, and marks it with TREES_UNDECIDED_KEY.  Once the
 * rules are known, it is shared unless they ignore it.  A file whose mark is lost stays on this
 * device, and the status names it.
 */
#ifndef PEERFS_UNDECIDED_H
#define PEERFS_UNDECIDED_H

#include "fuse/union/unionfs_impl.h"

/* Decide the marked files whose rules are known.  Returns false if marked files remain.  The caller
 * has no request and holds no lock. */
bool undecided_review(struct unionfs *u);

#endif
