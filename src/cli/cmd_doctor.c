// SPDX-License-Identifier: MIT
/* cmd_doctor.c - the command that finds what is wrong with this device */
#include "base/values.h"
#include "cli/client/client.h"
#include "cli/doctor/doctor.h"
#include "cli/families.h"

#define TIMEOUT_MS (15 * VALUES_SECOND)

static enum exits run_doctor(const struct call *call)
{
	const char *timeout = command_value(call, "timeout"), *why = "it must be from 1s to 1d";
	uint64_t ms = TIMEOUT_MS;

	if (timeout && (!values_duration(timeout, VALUES_SECOND, &ms, &why) || ms < VALUES_SECOND ||
			ms > VALUES_DAY))
		return client_fail(EXIT_USAGE, "invalid --timeout \"%s\": %s", timeout, why);
	return doctor_run(command_arg(call, 0), (int)ms, command_flag(call, "verbose"));
}

static const struct command_option doctor_options[] = {
	{"timeout", "DURATION", "Give up on a check after this long (default: 15s)"},
	{"verbose", NULL, "Show every check and finding of each folder"},
	{0},
};

const struct command cmd_doctor_commands[] = {
	{
		.name = "doctor",
		.arguments = "[FOLDER]",
		.summary = "Check this computer and its folders, and show the fixes",
		.details = "Checks the configuration, FUSE, AppArmor, the ports, the daemon and "
			   "autostart. For each folder, it checks the store, the mount, the "
			   "members, their clocks and the full copies. It changes nothing, and "
			   "also works when the daemon is not running.\n"
			   "Exits with 4 if it finds an error or a warning. A note, such as a "
			   "computer that is switched off, does not count.",
		.example = "peerfs doctor",
		.options = doctor_options,
		.accepts_old_daemon = true,
		.run = run_doctor,
	},
	{0},
};
