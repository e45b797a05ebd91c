/* SPDX-License-Identifier: MIT */
/*
 * missing.h - what it means that some contents of a file are not on this device
 *
 * A store does not record which contents it once had.  Contents that never arrived, that were
 * evicted, or whose pack has vanished all look the same, so only the members allow a conclusion.
 */
#ifndef PEERFS_MISSING_H
#define PEERFS_MISSING_H

#include "replica/node.h"

enum missing_meaning {
	MISSING_NORMAL, /* another member may have the contents */
	MISSING_UNEXPLAINED, /* no other member is left, but a former one may have had them */
	MISSING_DAMAGE, /* there has never been another device, so this store has lost them */
};

/* Judge the missing contents of a folder.  Call it under the folder's lock. */
enum missing_meaning missing_judge(struct node *n);

#endif
