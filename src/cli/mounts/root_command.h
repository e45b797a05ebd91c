/* SPDX-License-Identifier: MIT */
/* root_command.h - prepare a command that root runs in another user's device */
#ifndef ROOT_COMMAND_H
#define ROOT_COMMAND_H

#include "cli/client/command.h"

/*
 * Become the device's user, if root has run this command in another user's device.  The files and
 * programs that the command line names stay root's (os/caller.h).  words is that command line, for
 * the message if the command is refused.
 */
enum exits root_command_begin(const struct call *call, int count, char *const *words);

#endif
