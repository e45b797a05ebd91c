/* SPDX-License-Identifier: MIT */
/* wait_command.h - peerfs wait */
#ifndef PEERFS_WAIT_COMMAND_H
#define PEERFS_WAIT_COMMAND_H

#include "config/exits.h"

struct wait_command { /* texts are as typed, or NULL */
	const char *path, *copies, *timeout;
	bool pushed, pulled, helper, ready;
};

/* Wait for each goal in turn.  Errors are reported. */
enum exits wait_command_run(const struct wait_command *a);

#endif
