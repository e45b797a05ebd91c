/* SPDX-License-Identifier: MIT */
/* web_command.h - "peerfs web": serve the local page, or with --listen a gateway */
#ifndef PEERFS_WEB_COMMAND_H
#define PEERFS_WEB_COMMAND_H

#include "cli/client/command.h"

/* Check the options, and serve until a signal arrives.  Errors are reported. */
enum exits web_command_run(const struct call *call);

#endif
