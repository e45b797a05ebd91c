// SPDX-License-Identifier: MIT
/* commands.c - the table of all commands */
#include "cli/commands.h"
#include "cli/families.h"

/* "peerfs help --all" prints the families in this order; rarely needed ones come last. */
const struct command_family commands_families[] = {
	{"Start sharing", cmd_share_commands},
	{"See the state", cmd_status_commands},
	{"Choose what is on this computer", cmd_contents_commands},
	{"Conflicts and earlier versions", cmd_history_commands},
	{"In a browser", cmd_web_commands},
	{"Links for outsiders", cmd_link_commands},
	{"Take turns on a file", cmd_claims_commands},
	{"Troubleshoot", cmd_doctor_commands},
	{"Help", cmd_help_commands},
	{"Members", cmd_members_commands},
	{"Mount", cmd_mount_commands},
	{"Settings", cmd_config_commands},
	{"Watch", cmd_watch_commands},
	{"The daemon", cmd_daemon_commands},
	{"This computer", cmd_device_commands},
	{"Maintain a store", cmd_store_commands},
	{"Object storage", cmd_bucket_commands},
	{NULL, NULL},
};

const struct command *commands_next(const struct command *previous)
{
	bool passed = !previous;

	for (const struct command_family *f = commands_families; f->title; f++) {
		for (const struct command *c = f->commands; c->name; c++) {
			if (passed)
				return c;
			passed = c == previous;
		}
	}
	return NULL;
}

const char *commands_subword(const struct command *command, const char *word)
{
	const size_t len = strlen(word);

	if (strncmp(command->name, word, len) != 0 || command->name[len] != ' ')
		return NULL;
	return command->name + len + 1;
}

const struct command *commands_find(const char *word, const char *subword)
{
	for (const struct command *c = commands_next(NULL); c; c = commands_next(c)) {
		const char *name = subword ? commands_subword(c, word) : c->name;

		if (name && strcmp(name, subword ? subword : word) == 0)
			return c;
	}
	return NULL;
}
