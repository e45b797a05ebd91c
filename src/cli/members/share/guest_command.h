/* SPDX-License-Identifier: MIT */
/* guest_command.h - what "revoke", "until", "role", "retire" and "restore" do about guests */
#ifndef PEERFS_GUEST_COMMAND_H
#define PEERFS_GUEST_COMMAND_H

#include "cli/client/command.h"

/*
 * Run one of these commands for the guests that its first argument names.  Returns true if the
 * command is finished, with the result in *ret.  Returns false if the argument names no guest, or
 * also names a member, whom the caller must then handle.  Errors are reported.
 */
bool guest_command_run(const struct call *call, enum exits *ret);

/* Make the shares follow a command that has changed members.  Failures are only reported. */
void guest_command_follow_members(void);

/* Name the guests who would get what is restored at a path, and ask a person whether to go on. */
bool guest_command_confirm_restore(const char *typed);

#endif
