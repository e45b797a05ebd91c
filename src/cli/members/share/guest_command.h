/* SPDX-License-Identifier: MIT */
/* guest_command.h - what "revoke", "until", "role", "retire" and "restore" do about guests */
#ifndef PEERFS_GUEST_COMMAND_H
#define PEERFS_GUEST_COMMAND_H

#include "cli/client/command.h"
#include <jansson.h>

/*
 * Run one of these commands for the guests that its first argument names.  Returns true if the
 * command is finished, with the result in *ret.  Returns false if the argument names no guest, or
 * also names a member, whom the caller must then handle.  Errors are reported.
 */
bool guest_command_run(const struct call *call, enum exits *ret);

/* Make the shares follow a command that has changed members.  Failures are only reported. */
void guest_command_follow_members(void);

/* Return the shares whose inviting computer is a member of the original, as a new array or NULL. */
json_t *guest_command_list_of_members(void);

/* Say what each inviting computer of those shares can still get, if it has been revoked since. */
void guest_command_warn_of_inviters(const json_t *shares);

/* Say the same of each inviting computer that a recovery has left outside the original. */
void guest_command_warn_after_recovery(void);

/* Name the guests who would get what is restored at a path, and ask a person whether to go on. */
bool guest_command_confirm_restore(const char *typed);

#endif
