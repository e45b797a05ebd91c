/* SPDX-License-Identifier: MIT */
/* guest_publish.h - store the report of an exchange in one of its two folders */
#ifndef PEERFS_GUEST_PUBLISH_H
#define PEERFS_GUEST_PUBLISH_H

#include "daemon/rpc/method.h"

/* Answer "guest_publish". */
enum exits guest_publish_answer(struct asked *a);

#endif
