/* SPDX-License-Identifier: MIT */
/* create.h - complete the arguments of "peerfs create", and look for an offer of that folder */
#ifndef PEERFS_CREATE_H
#define PEERFS_CREATE_H

#include "cli/members/join_request.h"

/* Create a folder, or join the offered one if the user agrees.  Either options->name or
 * options->dir may be NULL.  Errors are reported. */
enum exits create_run(const struct invite_join *options);

#endif
