/* SPDX-License-Identifier: MIT */
/* missing_path.h - say who removed or moved a path that does not exist */
#ifndef PEERFS_MISSING_PATH_H
#define PEERFS_MISSING_PATH_H

#include "daemon/rpc/method.h"

/* Replace the message of a request whose path does not exist, if the history knows what became of
 * it.  Call it without the lock. */
void missing_path_explain(struct asked *a);

#endif
