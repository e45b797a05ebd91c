// SPDX-License-Identifier: MIT
/* cmd_contents.c - the commands that decide which contents are on this device */
#include "cli/contents/ignore_apply.h"
#include "cli/contents/nearby.h"
#include "cli/contents/wait_command.h"
#include "cli/families.h"

static struct nearby request_of(const struct call *call)
{
	return (struct nearby){.paths = call->args, .count = call->count};
}

static enum exits run_each(const struct call *call)
{
	const struct nearby request = request_of(call);

	return nearby_each(call->command->name, &request);
}

static enum exits run_du(const struct call *call)
{
	struct nearby request = request_of(call);

	request.local = command_flag(call, "local");
	return nearby_each("du", &request);
}

static enum exits run_evict(const struct call *call)
{
	struct nearby request = request_of(call);

	request.checked = command_flag(call, "checked");
	request.force = command_flag(call, "force") && !request.checked;
	request.unused = command_flag(call, "unused");
	if (request.unused && (request.checked || request.force))
		return command_misuse(call->command,
				      "--unused goes with neither --checked nor --force");
	return nearby_each("evict", &request);
}

static enum exits run_keep(const struct call *call)
{
	struct nearby request = request_of(call);

	request.device = command_value(call, "helper");
	return nearby_keep(&request);
}

static enum exits run_copies(const struct call *call)
{
	const struct nearby request = request_of(call);

	return nearby_copies(&request);
}

static enum exits run_wait(const struct call *call)
{
	const struct wait_command request = {.path = command_arg(call, 0),
					     .copies = command_value(call, "copies"),
					     .timeout = command_value(call, "timeout"),
					     .ready = command_flag(call, "ready"),
					     .pushed = command_flag(call, "pushed"),
					     .pulled = command_flag(call, "pulled"),
					     .helper = command_flag(call, "helper")};

	return wait_command_run(&request);
}

static const struct command_option du_options[] = {
	{"local", NULL, "Show how much is on this computer"},
	{0},
};

static const struct command_option evict_options[] = {
	{"force", NULL, "Rely on full copies without a check, even unreachable or replaced ones"},
	{"checked", NULL, "Fail instead of waiting for a full copy that is unreachable"},
	{"unused", NULL, "Leave the files that were used recently"},
	{0},
};

static const struct command_option keep_options[] = {
	{"helper", "DEVICE",
	 "Have that helper keep a full copy of the whole folder instead (admins only)"},
	{0},
};

static const struct command_option wait_options[] = {
	{"ready", NULL, "Wait until you can close the lid: nothing is left to send or fetch"},
	{"pushed", NULL, "Wait until another computer has this computer's changes"},
	{"pulled", NULL,
	 "Wait until this computer has the others' changes, and all that it pins or keeps"},
	{"copies", "N", "Wait until N other full copies have the contents on disk"},
	{"helper", NULL, "Wait until a helper has the contents on disk"},
	{"timeout", "DURATION",
	 "Give up after this time, such as 90s or 1h30m. An unmet condition has exit code 7."},
	{0},
};

static const struct command_option ignore_options[] = {
	{"dry-run", NULL, "Only list the entries"},
	{"yes", NULL, "Do not ask for confirmation"},
	{0},
};

const struct command cmd_contents_commands[] = {
	{
		.name = "du",
		.arguments = "[PATH...]",
		.summary = "Show the size of the files below a path",
		.example = "peerfs du --local ~/Documents",
		.options = du_options,
		.accepts_bytes = true,
		.run = run_du,
	},
	{
		.name = "fetch",
		.arguments = "PATH...",
		.summary = "Download contents now and wait for them",
		.example = "peerfs fetch ~/Documents/trip",
		.accepts_bytes = true,
		.run = run_each,
	},
	{
		.name = "pin",
		.arguments = "PATH...",
		.summary = "Always have contents on this computer",
		.details = "A pinned directory also covers files that arrive later.",
		.example = "peerfs pin ~/Documents/thesis",
		.accepts_bytes = true,
		.run = run_each,
	},
	{
		.name = "unpin",
		.arguments = "PATH...",
		.summary = "Allow pinned contents to be evicted again",
		.example = "peerfs unpin ~/Documents/thesis",
		.accepts_bytes = true,
		.run = run_each,
	},
	{
		.name = "evict",
		.arguments = "PATH...",
		.summary = "Free the space of contents that are in a full copy",
		.details = "The files stay visible, and are downloaded again when they are read.",
		.example = "peerfs evict ~/Documents/videos",
		.options = evict_options,
		.accepts_bytes = true,
		.run = run_evict,
	},
	{
		.name = "keep",
		.arguments = "PATH all|none",
		.summary = "Keep a full copy on this computer, or stop keeping it",
		.details = "This computer downloads everything below PATH. Other computers rely on "
			   "its copy when they evict their own.",
		.example = "peerfs keep docs all",
		.options = keep_options,
		.accepts_bytes = true,
		.run = run_keep,
	},
	{
		.name = "copies",
		.arguments = "PATH N",
		.summary = "Set how many full copies must have evicted contents",
		.details = "The number applies to the whole folder.",
		.example = "peerfs copies docs 2",
		.accepts_bytes = true,
		.run = run_copies,
	},
	{
		.name = "ignore apply",
		.arguments = "[PATH]",
		.summary = "Apply the ignore rules to existing files",
		.details = "It lists the entries that disagree with the rules, and asks. An entry "
			   "that becomes ignored stays on this computer, and is removed from all "
			   "others.",
		.example = "peerfs ignore apply --dry-run docs",
		.options = ignore_options,
		.accepts_bytes = true,
		.run = ignore_apply_run,
	},
	{
		.name = "wait",
		.arguments = "[PATH]",
		.summary = "Wait until changes have reached other computers",
		.details = "Without a condition, wait as with --pushed, and then while contents "
			   "that were written here are being uploaded to a full copy or a helper. "
			   "If the upload stalls or --timeout ends, name the files that are left, "
			   "and exit with 7.",
		.example = "peerfs wait docs --copies 1 --timeout 10m",
		.options = wait_options,
		.accepts_bytes = true,
		.run = run_wait,
	},
	{0},
};
