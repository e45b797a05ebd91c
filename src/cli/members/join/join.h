/* SPDX-License-Identifier: MIT */
/* join.h - "peerfs join", from its options or a pairing to the plan.  Errors are reported. */
#ifndef PEERFS_JOIN_H
#define PEERFS_JOIN_H

#include "cli/members/plan/join_request.h"

/* Join with given->key.  A code may bring a list of folders. */
enum exits join_run(const struct invite_join *given);

/* Join the folders, or finish their set-up.  options->dir and options->store are parent
 * directories, unless a typed dir names one of the folders.  Returns EXIT_PARTLY if only some
 * folders have failed. */
enum exits join_list(const struct invite_join *options, const struct offers *offers);

#endif
