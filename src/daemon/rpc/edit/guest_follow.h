/* SPDX-License-Identifier: MIT */
/* guest_follow.h - let a share with a guest follow its directory through a restore */
#ifndef PEERFS_GUEST_FOLLOW_H
#define PEERFS_GUEST_FOLLOW_H

#include "daemon/rpc/method.h"

/* Answer "guest_follow". */
enum exits guest_follow_answer(struct asked *a);

#endif
