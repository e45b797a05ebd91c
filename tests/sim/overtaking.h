/* SPDX-License-Identifier: MIT */
/* overtaking.h - programs save over a version that has arrived while the document was open */
#ifndef PEERFS_OVERTAKING_H
#define PEERFS_OVERTAKING_H

#include "world.h"

/* Add such saves to some plans.  The other items stay as they are. */
void overtaking_draw(struct plan *p);
/* Execute ITEM_SAVE_OVER.  The item's len selects the way to save, or another device's edit. */
void overtaking_save(struct simnode *n, const struct item *item);

#endif
