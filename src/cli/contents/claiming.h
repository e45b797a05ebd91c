/* SPDX-License-Identifier: MIT */
/* claiming.h - the commands "claim", "release" and "claims" */
#ifndef PEERFS_CLAIMING_H
#define PEERFS_CLAIMING_H

#include "cli/client/command.h"

enum exits claiming_claim(const struct call *call);
enum exits claiming_release(const struct call *call);
enum exits claiming_list(const struct call *call);

#endif
