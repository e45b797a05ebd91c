// SPDX-License-Identifier: MIT
/* cmd_mount.c - the commands that mount and unmount folders */
#include "cli/families.h"
#include "cli/mounting.h"
#include "front/mount.h"
#include "prog/client.h"

static enum exits run_mount(const struct call *call)
{
	return mounting_mount(call->args, call->count, NULL);
}

static enum exits run_umount(const struct call *call)
{
	char dir[PATHS_MAX], text[512];
	struct paths p;
	enum exits x = client_absolute(call->args[0], dir);

	if (!x)
		x = client_paths(&p);
	if (!x)
		x = client_let_go(&p);
	if (x)
		return x;
	enum err e = mount_detach(dir, command_flag(call, "lazy"), text, sizeof(text));

	if (e == ERR_INVAL || e == ERR_NOENT)
		return client_fail(EXIT_NO_SUCH, "%s", text);
	return e ? client_fail(EXIT_FAILED, "%s", text) : EXIT_DONE;
}

static const struct command_option umount_options[] = {
	{"lazy", NULL, "Detach the mount even if programs still use it"},
	{0},
};

const struct command cmd_mount_commands[] = {
	{
		.name = "mount",
		.arguments = "FOLDER [DIR]",
		.summary = "Mount a folder",
		.details = "Without DIR, the folder is mounted where it was last.",
		.example = "peerfs mount docs ~/Documents",
		.run = run_mount,
	},
	{
		.name = "umount",
		.arguments = "FOLDER|DIR",
		.summary = "Unmount a folder",
		.details = "The daemon goes on serving the folder to other devices.",
		.example = "peerfs umount ~/Documents",
		.options = umount_options,
		.accepts_bytes = true,
		.run = run_umount,
	},
	{0},
};
