/* SPDX-License-Identifier: MIT */
/* store_move.h - move a folder's store to another directory or disk */
#ifndef STORE_MOVE_H
#define STORE_MOVE_H

#include "config/exits.h"

/* Make dir the store of a folder, or the place of its index.  A running daemon is stopped
 * meanwhile.  Errors are reported. */
enum exits store_move(const char *folder, const char *dir, bool only_index);

#endif
