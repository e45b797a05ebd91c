/* SPDX-License-Identifier: MIT */
/* unattended.h - "peerfs serve": an always-on member in the foreground, as in a container */
#ifndef UNATTENDED_H
#define UNATTENDED_H

#include "cli/client/command.h"

/* Run the command.  Without --check, it returns after the daemon has ended. */
enum exits unattended_run(const struct call *call);

#endif
