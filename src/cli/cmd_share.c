// SPDX-License-Identifier: MIT
/* cmd_share.c - the commands that create a folder, invite to one and join one */
#include "cli/families.h"
#include "cli/inviting.h"
#include "prog/invite.h"
#include "prog/point.h"

static enum exits run_create(const struct call *call)
{
	char dir[PATHS_MAX];
	struct paths p;
	struct ctl c;
	bool made;
	enum exits x = client_paths(&p);

	if (!x)
		x = point_prepare(call->args[1], dir, &made);
	if (x)
		return x;
	x = client_connect(&p, true, &c);
	if (x) {
		point_unmake(dir, made);
		return x;
	}
	x = client_ask(&c, "create", json_pack("{s:s}", "name", call->args[0]), -1, NULL);
	if (!x)
		x = point_tell(point_attach(&c, &p, call->args[0], dir), "created", call->args[0],
			       dir);
	else
		point_unmake(dir, made);
	ctl_close(&c);
	return x;
}

static enum exits run_invite(const struct call *call)
{
	const struct inviting i = {.folder = call->args[0],
				   .role = command_value(call, "role"),
				   .expires = command_value(call, "expires"),
				   .uses = command_value(call, "uses"),
				   .out = command_value(call, "out"),
				   .qr = command_flag(call, "qr")};
	const bool print = command_flag(call, "print");

	if (command_flag(call, "revoke"))
		return inviting_cancel(i.folder);
	if (print && i.out)
		return command_misuse(call->command, "--print and --out cannot be combined");
	if (print || i.out || i.qr)
		return inviting_issue(&i);
	if (i.expires || i.uses)
		return command_misuse(call->command,
				      "--expires and --uses need --print, --out or --qr");
	return inviting_pair(&i);
}

static enum exits run_join(const struct call *call)
{
	const char *file = command_value(call, "file");
	const struct invite_join j = {.key = file ? NULL : command_arg(call, 0),
				      .file = file,
				      .dir = command_arg(call, file ? 0 : 1),
				      .name = command_value(call, "name"),
				      .at = command_value(call, "at"),
				      .adopt = command_flag(call, "adopt")};

	if (file && call->count > 1)
		return command_misuse(call->command,
				      "give either an invitation or --file, not both");
	if (j.adopt && !j.dir)
		return command_misuse(call->command, "--adopt needs a directory");
	return invite_join(&j);
}

static const struct command_option invite_options[] = {
	{"role", "reader|writer|admin|helper",
	 "What the new device may do (default: writer). A helper stores everything "
	 "and can read nothing."},
	{"print", NULL,
	 "Print an invitation instead of showing a code. Anybody who has it can "
	 "join without confirmation, so keep it secret."},
	{"out", "FILE", "Write the invitation to a new file"},
	{"qr", NULL, "Also show the invitation as a QR code"},
	{"uses", "N", "How many devices may use the invitation (default: 1)"},
	{"expires", "DURATION", "How long the invitation is valid (default: 24h)"},
	{"revoke", NULL, "Cancel all invitations that this device has issued"},
	{0},
};

static const struct command_option join_options[] = {
	{"file", "FILE", "Read the invitation from FILE, or from standard input for -"},
	{"name", "NAME", "Give the folder another name on this device"},
	{"at", "HOST[:PORT]", "The address of the inviting device, if it is not found"},
	{"adopt", NULL, "Add the files that are already in DIR to the folder"},
	{0},
};

const struct command cmd_share_commands[] = {
	{
		.name = "create",
		.arguments = "NAME DIR",
		.summary = "Create a folder and mount it",
		.example = "peerfs create notes ~/notes",
		.run = run_create,
	},
	{
		.name = "invite",
		.arguments = "FOLDER",
		.summary = "Let another device join a folder",
		.details =
			"Shows a short code, waits for a device on the same network to enter it, "
			"and asks before admitting that device.",
		.example = "peerfs invite docs\n"
			   "peerfs invite docs --print --role reader --expires 1w",
		.options = invite_options,
		.run = run_invite,
	},
	{
		.name = "join",
		.arguments = "[CODE|INVITATION] [DIR]",
		.summary = "Join a folder and mount it",
		.details =
			"Without arguments, join asks for the code. DIR defaults to the folder's "
			"name in the current directory.",
		.example = "peerfs join 7-apple-zebra ~/Documents\n"
			   "peerfs join --file invitation.txt ~/Documents",
		.options = join_options,
		.run = run_join,
	},
	{0},
};
