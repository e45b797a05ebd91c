// SPDX-License-Identifier: MIT
/* cmd_config.c - the commands that read and change settings */
#include "cli/client/catch_up.h"
#include "cli/client/settings.h"
#include "cli/config_edit.h"
#include "cli/config_show.h"
#include "cli/families.h"
#include "cli/members/setup.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"

static enum exits run_list(const struct call *call)
{
	(void)call;
	return config_show_all();
}

static enum exits run_get(const struct call *call)
{
	return config_show_value(call->args[0]);
}

static enum exits run_set(const struct call *call)
{
	const enum exits x = config_edit_set(call->args[0], call->args[1]);
	const bool opens_port =
		strcmp(call->args[0], SETUP_PORT_KEY) == 0 && strcmp(call->args[1], "yes") == 0;

	/* The page's button promises an open port, not a changed setting. */
	return !x && opens_port && dialog_is_open() ? setup_await_router() : x;
}

static enum exits run_unset(const struct call *call)
{
	return config_edit_unset(call->args[0]);
}

static enum exits run_check(const struct call *call)
{
	(void)call;
	return config_show_problems();
}

static enum exits run_limit(const struct call *call)
{
	const char *const values[LIMITS] = {
		[LIMIT_UP] = command_value(call, "up"),
		[LIMIT_DOWN] = command_value(call, "down"),
		[LIMIT_LAN_UP] = command_value(call, "lan-up"),
		[LIMIT_LAN_DOWN] = command_value(call, "lan-down"),
		[LIMIT_HOURS] = command_value(call, "hours"),
	};

	return settings_limit(command_arg(call, 0), values, output_is_json());
}

static enum exits run_pause(const struct call *call)
{
	return settings_pause(command_arg(call, 0), true, output_is_json());
}

static enum exits run_resume(const struct call *call)
{
	const enum exits x = settings_pause(command_arg(call, 0), false, output_is_json());

	if (!x)
		catch_up_briefly(command_arg(call, 0));
	return x;
}

static const struct command_option limit_options[] = {
	{"up", "RATE", "Limit uploads to computers outside the local network"},
	{"down", "RATE", "Limit downloads from computers outside the local network"},
	{"lan-up", "RATE", "Limit uploads in the local network"},
	{"lan-down", "RATE", "Limit downloads in the local network"},
	{"hours", "FROM-TO,...", "Apply the limits only during these hours"},
	{0},
};

const struct command cmd_config_commands[] = {
	{
		.name = "config list",
		.summary = "Print all settings, including the defaults",
		.example = "peerfs config list",
		.run = run_list,
	},
	{
		.name = "config get",
		.arguments = "KEY",
		.summary = "Print a setting",
		.example = "peerfs config get device.name",
		.run = run_get,
	},
	{
		.name = "config set",
		.arguments = "KEY VALUE",
		.summary = "Change a setting",
		.details = "The keys are described in peerfs.conf(5).",
		.example = "peerfs config set folder.docs.cache_size 20G",
		.run = run_set,
	},
	{
		.name = "config unset",
		.arguments = "KEY",
		.summary = "Restore the default of a setting",
		.details = "The key folder.NAME removes all settings of that folder.",
		.example = "peerfs config unset folder.docs.cache_size",
		.run = run_unset,
	},
	{
		.name = "config check",
		.summary = "Check the configuration file",
		.example = "peerfs config check",
		.run = run_check,
	},
	{
		.name = "limit",
		.arguments = "[FOLDER]",
		.summary = "Show or set bandwidth limits",
		.details = "A RATE is in bytes per second, as in 500K or 2MB/s, or in bits, as in "
			   "10Mbit/s. "
			   "The word \"any\" removes a limit.",
		.example = "peerfs limit docs --up 500K --hours 08:00-18:00\n"
			   "peerfs limit docs --up any",
		.options = limit_options,
		.run = run_limit,
	},
	{
		.name = "pause",
		.arguments = "[FOLDER]",
		.summary = "Stop talking to other computers",
		.details = "Everything that is on this computer stays usable.",
		.example = "peerfs pause docs",
		.run = run_pause,
	},
	{
		.name = "resume",
		.arguments = "[FOLDER]",
		.summary = "Talk to other computers again",
		.example = "peerfs resume docs",
		.run = run_resume,
	},
	{0},
};
