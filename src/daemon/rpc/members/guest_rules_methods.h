/* SPDX-License-Identifier: MIT */
/* guest_rules_methods.h - the control methods for the ignore rules that guests have replaced */
#ifndef PEERFS_GUEST_RULES_METHODS_H
#define PEERFS_GUEST_RULES_METHODS_H

#include "daemon/rpc/method.h"

extern const struct method guest_rules_methods[];

#endif
