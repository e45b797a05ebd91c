/* SPDX-License-Identifier: MIT */
/* create.h - "peerfs create", from its arguments to the plan */
#ifndef PEERFS_CREATE_H
#define PEERFS_CREATE_H

#include "cli/members/plan/join_request.h"

/* Create a folder, or join the offered one if the user agrees.  Either options->name or
 * options->dir may be NULL.  Errors are reported. */
enum exits create_run(const struct invite_join *options);

#endif
