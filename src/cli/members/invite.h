/* SPDX-License-Identifier: MIT */
/* invite.h - "peerfs create" and "peerfs join", from their options to a plan.  Errors are reported.
 */
#ifndef INVITE_H
#define INVITE_H

#include "cli/members/join_request.h"

/* Create the folder given->name on given->dir. */
enum exits invite_create(const struct invite_join *given);

/* Join with given->key.  A code may bring a list of folders. */
enum exits invite_join(const struct invite_join *given);

/* Join the folders, or finish their set-up.  options->dir and options->store are parent
 * directories, unless a typed dir names one of the folders.  Returns EXIT_PARTLY if only some
 * folders have failed. */
enum exits invite_join_list(const struct invite_join *options, const struct offers *offers);

#endif
