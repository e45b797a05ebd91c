/* SPDX-License-Identifier: MIT */
/* standing.h - the control method "standing": who has access to each folder, and who has lost it */
#ifndef PEERFS_STANDING_H
#define PEERFS_STANDING_H

#include "daemon/rpc/method.h"

extern const struct method standing_methods[];

#endif
