// SPDX-License-Identifier: MIT
/* web_command.c - see web_command.h */
#include "cli/web/web_command.h"
#include "base/values.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/web/web_listen.h"
#include "cli/web/web_server.h"

#define LOCAL_OPTIONS 3 /* the first ones in cmd_web.c; the others belong to --listen */

static enum exits run_local(const struct call *call)
{
	const char *text = command_value(call, "port"), *idle = command_value(call, "idle");
	const char *why = "it must be from 1 second to 1 year";
	uint64_t port = 0, idle_ms = 0;

	if (text && (!values_count(text, &port, NULL) || port < 1 || port > UINT16_MAX))
		return client_fail(EXIT_USAGE, "invalid --port \"%s\": use a number from 1 to %d",
				   text, UINT16_MAX);
	if (idle && (!values_duration(idle, VALUES_NO_UNIT, &idle_ms, &why) ||
		     idle_ms < VALUES_SECOND || idle_ms > 365 * VALUES_DAY))
		return client_fail(EXIT_USAGE, "invalid --idle \"%s\": %s", idle, why);
	struct web_server_options options = {.host = WEB_ACCESS_HOST,
					     .idle_seconds = (unsigned)(idle_ms / VALUES_SECOND),
					     .only_print = command_flag(call, "print")};
	/* On a new device, start the daemon, so that the page can create the first folder. */
	enum exits x = client_once(!locate_any(), "peers", NULL, NULL);

	if (!x)
		x = http_listen(options.host, (unsigned)port, &options.socket);
	return x ? x : web_server_run(&options);
}

enum exits web_command_run(const struct call *call)
{
	const bool listens = command_flag(call, "listen");

	for (size_t i = 0; call->command->options[i].name; i++)
		if (call->values[i] && listens == (i < LOCAL_OPTIONS))
			return command_misuse(call->command, "--%s %s --listen",
					      call->command->options[i].name,
					      listens ? "cannot be combined with" : "needs");
	if (call->count && !listens)
		return command_misuse(call->command, "a list of folders needs --listen");
	return listens ? web_listen_run(call) : run_local(call);
}
