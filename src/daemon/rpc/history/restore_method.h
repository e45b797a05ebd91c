/* SPDX-License-Identifier: MIT */
/* restore_method.h - the control method "restore" */
#ifndef PEERFS_RESTORE_METHOD_H
#define PEERFS_RESTORE_METHOD_H

#include "daemon/rpc/method.h"

/* Answer a request as peerfs-control(5) describes it.  Its descriptor is the socket for meter.h. */
enum exits restore_method_answer(struct asked *a);

#endif
