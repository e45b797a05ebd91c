// SPDX-License-Identifier: MIT
/* cmd_store.c - the commands that clean, verify, export and move a folder's store */
#include "cli/client/client.h"
#include "cli/client/whole_folder.h"
#include "cli/contents/nearby.h"
#include "cli/families.h"
#include "cli/history/gc.h"
#include "cli/mounts/service.h"
#include "cli/store/export.h"
#include "cli/store/fsck.h"
#include "cli/store/store_move.h"

static enum exits run_gc(const struct call *call)
{
	const char *edit = command_value(call, "discard-edit");

	if (edit && !call->count)
		return command_misuse(call->command, "--discard-edit needs a folder");
	if (edit && (command_flag(call, "dry-run") || command_value(call, "older-than")))
		return command_misuse(
			call->command,
			"--discard-edit cannot be used with --dry-run or --older-than");
	if (edit && command_flag(call, "force"))
		return command_misuse(call->command, "--discard-edit cannot be used with --force");
	/* Without these options, gc frees only versions that have expired anyway. */
	const bool erases = command_value(call, "older-than") || command_flag(call, "force");
	const enum exits x =
		erases && !command_flag(call, "dry-run") ? whole_folder_refuse(call, 0) : EXIT_DONE;

	if (x)
		return x;
	(void)whole_folder_warn(call, 0);
	if (edit)
		return gc_discard_edit(call->args[0], edit);
	return gc_run(command_arg(call, 0), command_value(call, "older-than"),
		      command_flag(call, "dry-run"), command_flag(call, "force"));
}

static enum exits run_scrub(const struct call *call)
{
	const struct nearby request = {.paths = call->args, .count = call->count};

	return nearby_scrub(&request);
}

static enum exits run_fsck(const struct call *call)
{
	const struct fsck_options options = {.rebuilds = command_flag(call, "rebuild"),
					     .repairs = command_flag(call, "repair") ||
							command_flag(call, "accept-loss"),
					     .accepts_loss = command_flag(call, "accept-loss"),
					     .import_from = command_value(call, "import")};

	if (options.import_from && options.repairs)
		return command_misuse(call->command,
				      "--import cannot be used with --repair or --accept-loss");
	return fsck_run(call->args[0], &options);
}

static enum exits run_export(const struct call *call)
{
	return export_run(call->args[0], call->args[1], command_value(call, "recovery-key"));
}

static enum exits run_move(const struct call *call)
{
	return store_move(call->args[0], call->args[1], command_flag(call, "index"));
}

static const struct command_option gc_options[] = {
	{"older-than", "DURATION", "Keep only this much history, such as 7d; 0 keeps none"},
	{"force", NULL, "Also erase versions whose replacement is missing"},
	{"dry-run", NULL, "Show what would be freed, and change nothing"},
	{"discard-edit", "PATH", "Give up a removed file's edit that cannot be stored"},
	{0},
};

static const struct command_option fsck_options[] = {
	{"rebuild", NULL, "Rebuild the index first"},
	{"repair", NULL, "Keep what is intact, and get the rest from the other computers"},
	{"accept-loss", NULL, "Repair, and stop waiting for missing changes"},
	{"import", "DIR", "First copy the contents of another computer's store"},
	{0},
};

static const struct command_option move_options[] = {
	{"index", NULL,
	 "Move only the index, which has file names in plain text, into the existing DIR. To move "
	 "it back, name the store."},
	{0},
};

static const struct command_option export_options[] = {
	{"recovery-key", "FILE", "Use the recovery paper in FILE; - is standard input"},
	{0},
};

const struct command cmd_store_commands[] = {
	{
		.name = "gc",
		.arguments = "[FOLDER]",
		.summary = "Free the space of expired versions now",
		.details = "The daemon also does this in the background. This command trusts the "
			   "clock of this computer. Versions that it deletes cannot be restored "
			   "from this computer.",
		.example = "peerfs gc docs\n"
			   "peerfs gc docs --older-than 7d --dry-run",
		.options = gc_options,
		.run = run_gc,
	},
	{
		.name = "scrub",
		.arguments = "[FOLDER]",
		.summary = "Verify stored contents and repair them from peers",
		.example = "peerfs scrub docs",
		.run = run_scrub,
	},
	{
		.name = "fsck",
		.arguments = "FOLDER|DIR",
		.summary = "Verify a store while the daemon is stopped",
		.details = "DIR is the path of a store.",
		.example = "peerfs fsck docs",
		.options = fsck_options,
		.accepts_bytes = true,
		.run = run_fsck,
	},
	{
		.name = "export",
		.arguments = "FOLDER|DIR DIR",
		.summary = "Write a folder as plain files, without the daemon",
		.details =
			"The first argument is a folder or the path of a store. Export needs only "
			"the store and the key of a member. The daemon must be stopped.",
		.example = "peerfs export docs /mnt/backup/docs",
		.options = export_options,
		.accepts_bytes = true,
		.run = run_export,
	},
	{
		.name = "store move",
		.arguments = "FOLDER DIR",
		.summary = "Move a folder's store to another disk",
		.details =
			"DIR becomes the store, and must be new or empty. The old store is deleted "
			"once the copy is verified. The daemon is stopped meanwhile, so no program "
			"may be using any of its folders.",
		.example = "peerfs store move docs /mnt/big/peerfs-docs",
		.options = move_options,
		.run = run_move,
	},
	{0},
};
