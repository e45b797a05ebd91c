/* SPDX-License-Identifier: MIT */
/* paper_mine.h - the facts for person/paper.h that follow from which computers are the user's */
#ifndef PEERFS_PAPER_MINE_H
#define PEERFS_PAPER_MINE_H

#include "person/mine.h"
#include "person/paper.h"

struct paper_peer paper_mine_peer(const struct mine *m, const struct device_id *device);

/* Return true if the user has revoked the computer from which the paper has come. */
bool paper_mine_is_source_revoked(const struct mine *m, const struct paper *paper);

#endif
