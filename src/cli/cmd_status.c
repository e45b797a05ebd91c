// SPDX-License-Identifier: MIT
/* cmd_status.c - the commands that show the state of folders, files and devices */
#include "cli/families.h"
#include "cli/output.h"
#include "cli/request.h"
#include "prog/client.h"
#include "prog/nearby.h"
#include "prog/show.h"

static enum exits run_status(const struct call *call)
{
	enum exits x;

	if (call->count == 0)
		return request_and_print("status", NULL, show_status);
	char *path = client_entry(call->args[0], &x);

	if (path)
		x = request_and_print("status", client_path(json_object(), "path", path),
				      show_path);
	free(path);
	return x;
}

static enum exits run_peers(const struct call *call)
{
	(void)call;
	return request_and_print("peers", NULL, show_peers);
}

static enum exits run_devices(const struct call *call)
{
	(void)call;
	return request_and_print("peers", NULL, show_devices);
}

static enum exits run_why(const struct call *call)
{
	const struct nearby request = {
		.paths = call->args, .count = call->count, .json = output_is_json()};

	return nearby_each(call->command->name, &request);
}

const struct command cmd_status_commands[] = {
	{
		.name = "status",
		.arguments = "[PATH]",
		.summary = "Show the state of all folders, or of one path",
		.example = "peerfs status\n"
			   "peerfs status ~/Documents/thesis",
		.accepts_bytes = true,
		.run = run_status,
	},
	{
		.name = "why",
		.arguments = "PATH...",
		.summary = "Explain where a file is and what blocks it",
		.example = "peerfs why ~/Documents/thesis.pdf",
		.accepts_bytes = true,
		.run = run_why,
	},
	{
		.name = "holders",
		.arguments = "PATH...",
		.summary = "List the devices that have a file's contents",
		.example = "peerfs holders ~/Documents/thesis.pdf",
		.accepts_bytes = true,
		.run = run_why,
	},
	{
		.name = "peers",
		.summary = "Show which members are connected",
		.example = "peerfs peers",
		.run = run_peers,
	},
	{
		.name = "devices",
		.summary = "List the members with their IDs and roles",
		.example = "peerfs devices",
		.run = run_devices,
	},
	{0},
};
