/* SPDX-License-Identifier: MIT */
/* invite.h - "peerfs join" */
#ifndef INVITE_H
#define INVITE_H

#include "cli/members/join_request.h"

enum exits invite_join(const struct invite_join *j);

#endif
