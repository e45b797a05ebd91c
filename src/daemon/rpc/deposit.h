/* SPDX-License-Identifier: MIT */
/* deposit.h - "peerfs wait --helper": find out whether a helper holds this device's contents */
#ifndef DEPOSIT_H
#define DEPOSIT_H

#include "daemon/folders.h"

/*
 * Ask each connected helper among the members to hold the contents at and below an entry.  Returns
 * EXIT_DONE if one has acknowledged all of them, and EXIT_TIME if the caller should ask again.
 * Returns EXIT_FALSE with a message if they are all full.
 */
enum exits deposit_check(struct folder *f, const struct shown *top,
			 const struct node_member *members, uint32_t count,
			 struct folders_say *say);

#endif
