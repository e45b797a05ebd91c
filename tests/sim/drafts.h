/* SPDX-License-Identifier: MIT */
/*
 * drafts.h - check that a device discards written data only if it has removed the file itself
 */
#ifndef DRAFTS_H
#define DRAFTS_H

#include "world.h"

struct drafts;

struct drafts *drafts_new(void);
void drafts_free(struct drafts *d);
/* Check the journal entries of a step, which are about to be appended. */
void drafts_check_step(struct simnode *n);
/* Forget the writes that a node's journal has lost.  It now ends at offset end. */
void drafts_truncate(struct simnode *n, uint64_t end);

#endif
