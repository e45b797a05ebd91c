/* SPDX-License-Identifier: MIT */
/*
 * server_command.h - the commands that run in peerfs-web
 *
 * Loading GnuTLS and libmicrohttpd would nearly double the time that peerfs needs to start.  The
 * commands that use them are therefore only in peerfs-web, which takes the same command line.
 */
#ifndef PEERFS_SERVER_COMMAND_H
#define PEERFS_SERVER_COMMAND_H

#include "cli/client/command.h"

enum server_command {
	SERVER_COMMAND_NONE, /* the command's own function runs it */
	SERVER_COMMAND_WEB,
	SERVER_COMMAND_WEB_ON,
	SERVER_COMMAND_WEB_OFF,
	SERVER_COMMAND_GATEWAY, /* the process that the supervisor starts after "web on" */
	SERVER_COMMAND_METRICS,
};

/* Classify a parsed command line. */
enum server_command server_command_of(const struct call *call);

#endif
