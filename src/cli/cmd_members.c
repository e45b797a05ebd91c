// SPDX-License-Identifier: MIT
/* cmd_members.c - the commands that manage the members of a folder */
#include "cli/families.h"
#include "cli/locate.h"
#include "cli/output.h"
#include "cli/request.h"
#include "prog/client.h"
#include "prog/invite.h"
#include "prog/sheet.h"
#include "prog/show.h"

/* Call the method that has the command's name.  role and folder may be NULL. */
static enum exits change_member(const struct call *call, const char *role, const char *folder)
{
	json_t *answer, *result;
	size_t i;
	enum exits x = client_once(false, call->command->name,
				   json_pack("{s:s, s:s*, s:s*}", "device", call->args[0], "role",
					     role, "folder", folder),
				   &answer);

	if (x)
		return x;
	request_print(answer, show_seated);
	json_array_foreach(json_object_get(answer, "folders"), i, result)
	{
		if (json_object_get(result, "failed"))
			x = EXIT_PARTLY;
	}
	json_decref(answer);
	return x;
}

static enum exits run_role(const struct call *call)
{
	return change_member(call, call->args[1], command_arg(call, 2));
}

static enum exits run_revoke(const struct call *call)
{
	return change_member(call, NULL, command_arg(call, 1));
}

static enum exits run_retire(const struct call *call)
{
	return change_member(call, NULL, command_arg(call, 1));
}

static void print_decision(const json_t *answer)
{
	const json_t *name;
	size_t i;

	json_array_foreach(json_object_get(answer, "folders"), i, name)
	{
		output_say("decided in %s, for all its members", json_string_value(name));
	}
}

static enum exits decide_changes(const struct call *call, bool accept)
{
	return request_and_print("decide",
				 json_pack("{s:s, s:b, s:s*}", "device", call->args[0], "accept",
					   accept, "folder", command_arg(call, 1)),
				 print_decision);
}

static enum exits run_accept(const struct call *call)
{
	return decide_changes(call, true);
}

static enum exits run_reject(const struct call *call)
{
	return decide_changes(call, false);
}

static enum exits run_leave(const struct call *call)
{
	return invite_leave(call->args[0], command_flag(call, "force"));
}

static enum exits run_peers_add(const struct call *call)
{
	return invite_look_at(call->args[0]);
}

static enum exits run_recovery(const struct call *call)
{
	const struct invite_join j = {.file = command_value(call, "file"),
				      .dir = command_arg(call, 0),
				      .name = command_value(call, "name"),
				      .at = command_value(call, "at")};
	struct located folder;

	if (command_flag(call, "print") == command_flag(call, "restore"))
		return command_misuse(call->command, "give either --print or --restore");
	if (command_flag(call, "restore"))
		return j.at ? sheet_restore(&j)
			    : command_misuse(call->command, "--restore needs --at");
	if (call->count == 0)
		return command_misuse(call->command, "--print needs a folder");
	return sheet_print(locate_folder(call->args[0], &folder) ? folder.name : call->args[0]);
}

static const struct command_option leave_options[] = {
	{"force", NULL, "Leave even if that loses files or changes"},
	{0},
};

static const struct command_option recovery_options[] = {
	{"print", NULL, "Create a recovery key for FOLDER and print it"},
	{"restore", NULL, "Join with a recovery key, and mount the folder on DIR"},
	{"at", "HOST[:PORT]", "With --restore: the address of a member or helper"},
	{"file", "FILE", "With --restore: read the key from FILE instead of standard input"},
	{"name", "NAME", "With --restore: give the folder another name on this device"},
	{0},
};

const struct command cmd_members_commands[] = {
	{
		.name = "role",
		.arguments = "DEVICE reader|writer|admin [FOLDER]",
		.summary = "Change what a device may do",
		.example = "peerfs role laptop admin docs",
		.run = run_role,
	},
	{
		.name = "revoke",
		.arguments = "DEVICE [FOLDER]",
		.summary = "Remove a lost or untrusted device",
		.details = "The folder gets a new key, so the device cannot read later changes. "
			   "Without FOLDER, the device is revoked from all folders.",
		.example = "peerfs revoke old-laptop",
		.run = run_revoke,
	},
	{
		.name = "retire",
		.arguments = "DEVICE [FOLDER]",
		.summary = "Stop waiting for a device that will not return",
		.details = "Without FOLDER, the device is retired from all folders.",
		.example = "peerfs retire old-laptop docs",
		.run = run_retire,
	},
	{
		.name = "accept",
		.arguments = "DEVICE [FOLDER]",
		.summary = "Apply a device's mass change that is held back",
		.example = "peerfs accept laptop",
		.run = run_accept,
	},
	{
		.name = "reject",
		.arguments = "DEVICE [FOLDER]",
		.summary = "Undo a device's mass change that is held back",
		.details = "The change is undone on every device, including its author.",
		.example = "peerfs reject laptop",
		.run = run_reject,
	},
	{
		.name = "leave",
		.arguments = "FOLDER",
		.summary = "Leave a folder and remove it from this device",
		.details = "The command refuses while this device has the only copy of a file or a "
			   "change.",
		.example = "peerfs leave docs",
		.options = leave_options,
		.run = run_leave,
	},
	{
		.name = "peers add",
		.arguments = "HOST[:PORT]",
		.summary = "Also look for members at an address",
		.example = "peerfs peers add nas.example.org",
		.run = run_peers_add,
	},
	{
		.name = "recovery",
		.arguments = "[FOLDER|DIR]",
		.summary = "Print or use a recovery key",
		.details = "A recovery key is a list of words. It makes a new device an admin when "
			   "all admins' devices are lost.",
		.example = "peerfs recovery --print docs\n"
			   "peerfs recovery --restore ~/Documents --at nas.example.org",
		.options = recovery_options,
		.run = run_recovery,
	},
	{0},
};
