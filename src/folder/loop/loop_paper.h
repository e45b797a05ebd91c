/* SPDX-License-Identifier: MIT */
/* loop_paper.h - tell a recovery key which of the open folders it can recover */
#ifndef PEERFS_LOOP_PAPER_H
#define PEERFS_LOOP_PAPER_H

#include "codec/paper_wire.h"
#include "folder/loop/loop.h"

/* Answer a request, as link_ops.paper describes.  arg is the loop. */
bool loop_paper_answer(void *arg, const struct paper_wire_request *request, struct wr *answer);

#endif
