// SPDX-License-Identifier: MIT
/* cmd_help.c - the commands that describe peerfs itself */
#include "cli/families.h"
#include "cli/help.h"
#include "cli/term/output.h"
#include <peerfs_version.h>

static enum exits run_help(const struct call *call)
{
	if (call->count > 0)
		return help_topic(call->args[0], command_arg(call, 1));
	help_overview();
	return EXIT_DONE;
}

static enum exits run_version(const struct call *call)
{
	(void)call;
	output_say("peerfs " PEERFS_VERSION);
	output_set_text("version", PEERFS_VERSION);
	return EXIT_DONE;
}

const struct command cmd_help_commands[] = {
	{
		.name = "help",
		.arguments = "[COMMAND] [SUBCOMMAND]",
		.summary = "List the commands, or explain one",
		.example = "peerfs help restore",
		.run = run_help,
	},
	{
		.name = "version",
		.summary = "Print the version",
		.example = "peerfs version",
		.run = run_version,
	},
	{0},
};
