/* SPDX-License-Identifier: MIT */
/* guest_methods.h - the control methods that list and record shares with guests */
#ifndef PEERFS_GUEST_METHODS_H
#define PEERFS_GUEST_METHODS_H

#include "daemon/rpc/method.h"

extern const struct method guest_methods[];

#endif
