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
	help_list(command_flag(call, "all") ? HELP_ALL : HELP_BY_TASK);
	return EXIT_DONE;
}

static enum exits run_version(const struct call *call)
{
	(void)call;
	output_say("peerfs " PEERFS_VERSION);
	output_set_text("version", PEERFS_VERSION);
	return EXIT_DONE;
}

static const struct command_option help_options[] = {
	{"all", NULL, "Also list the commands for teams, servers, scripts and repairs"},
	{0},
};

const struct command cmd_help_commands[] = {
	{
		.name = "help",
		.arguments = "[COMMAND] [SUBCOMMAND]",
		.summary = "List the commands, or explain one",
		.example = "peerfs help restore",
		.options = help_options,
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
