/* SPDX-License-Identifier: MIT */
/* command_main.h - the main function of peerfs and peerfs-web */
#ifndef PEERFS_COMMAND_MAIN_H
#define PEERFS_COMMAND_MAIN_H

#include "cli/client/command.h"

/* Run one of the commands of cli/server_command.h. */
typedef enum exits command_main_server(const struct call *call);

/* Run a command line, and return the exit code.  If server is NULL and the command needs it, the
 * process executes peerfs-web instead. */
int command_main(int argc, char **argv, command_main_server *server);

#endif
