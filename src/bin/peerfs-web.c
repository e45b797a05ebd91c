// SPDX-License-Identifier: MIT
/*
 * peerfs-web.c - the program that has the web page, the gateway and the server of the metrics
 *
 * It also accepts every other command, because the page runs its actions as commands of this
 * program.  The page and those commands thus stay of one version during an upgrade.
 */
#include "bin/command_main.h"
#include "cli/client/client.h"
#include "cli/server_command.h"
#include "cli/watch/exporter_server.h"
#include "cli/web/web_command.h"
#include "cli/web/web_on.h"

static enum exits run_gateway(const struct call *call)
{
	struct paths paths;

	if (command_flag(call, "user"))
		return command_misuse(call->command, "the event \"gateway\" takes no --user");
	const enum exits x = client_paths(&paths);

	return x ? x : web_on_hook(&paths);
}

static enum exits run_server(const struct call *call)
{
	switch (server_command_of(call)) {
	case SERVER_COMMAND_WEB:
		return web_command_run(call);
	case SERVER_COMMAND_WEB_ON:
		return web_on_run(call);
	case SERVER_COMMAND_WEB_OFF:
		return web_on_run_off(call);
	case SERVER_COMMAND_GATEWAY:
		return run_gateway(call);
	case SERVER_COMMAND_METRICS:
		return exporter_server_run(command_value(call, "listen"));
	case SERVER_COMMAND_NONE:
		break;
	}
	assert(!"the command needs no server");
	return EXIT_FAILED;
}

int main(int argc, char **argv)
{
	return command_main(argc, argv, run_server);
}
