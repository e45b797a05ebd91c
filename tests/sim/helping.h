/* SPDX-License-Identifier: MIT */
/* helping.h - worlds whose last device is a helper that is a keeper, or has a size limit */
#ifndef HELPING_H
#define HELPING_H

#include "world.h"

/* Carry out ITEM_KEEP_HELPER, ITEM_DEPOSIT or ITEM_LOSE_STORE. */
void helping_item(struct simnode *n, const struct item *item);

/* Check that the helper durably has every file for which a member counts its promise. */
void helping_check_promise(struct simnode *member);

/* Check the same on all members, and that a keeper with enough space has promised every file. */
void helping_check_end(struct world *w);

/* Return true if the helper is a keeper that has a size limit, or no writer to sign for it. */
bool helping_may_never_promise(struct simnode *member);

#endif
