// SPDX-License-Identifier: MIT
/* server_command.c - see server_command.h */
#include "cli/server_command.h"

enum server_command server_command_of(const struct call *call)
{
	const char *name = call->command->name;

	if (strcmp(name, "web") == 0)
		return SERVER_COMMAND_WEB;
	if (strcmp(name, "web on") == 0)
		return SERVER_COMMAND_WEB_ON;
	if (strcmp(name, "web off") == 0)
		return SERVER_COMMAND_WEB_OFF;
	if (strcmp(name, "daemon hook") == 0 && strcmp(call->args[0], "gateway") == 0)
		return SERVER_COMMAND_GATEWAY;
	if (strcmp(name, "metrics") == 0 &&
	    (command_flag(call, "serve") || command_flag(call, "listen")))
		return SERVER_COMMAND_METRICS;
	assert(call->command->run);
	return SERVER_COMMAND_NONE;
}
