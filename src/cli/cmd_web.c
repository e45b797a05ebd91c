// SPDX-License-Identifier: MIT
/* cmd_web.c - the command that serves the web page */
#include "base/values.h"
#include "cli/client/client.h"
#include "cli/families.h"
#include "cli/web/web_server.h"

static enum exits run_web(const struct call *call)
{
	const char *text = command_value(call, "port");
	uint64_t port = 0;

	if (text && (!values_count(text, &port, NULL) || port < 1 || port > UINT16_MAX))
		return client_fail(EXIT_USAGE, "invalid --port \"%s\": use a number from 1 to %d",
				   text, UINT16_MAX);
	const enum exits x = client_once(false, "peers", NULL, NULL); /* is the daemon running? */

	return x ? x : web_server_run((unsigned)port, command_flag(call, "print"));
}

static const struct command_option web_options[] = {
	{"print", NULL, "Print the link instead of opening a browser"},
	{"port", "PORT", "Listen on this port instead of a free one"},
	{0},
};

const struct command cmd_web_commands[] = {
	{
		.name = "web",
		.summary = "Open a page with the folders, devices, files and conflicts",
		.details =
			"The page is served on 127.0.0.1 until you press Ctrl-C. Its link contains "
			"a secret token, which is new each time.\n"
			"For a computer without a browser, log in with \"ssh -L "
			"27184:127.0.0.1:27184 HOST\", run the second example there, and open its "
			"link here.",
		.example = "peerfs web\n"
			   "peerfs web --print --port 27184",
		.options = web_options,
		.run = run_web,
	},
	{0},
};
