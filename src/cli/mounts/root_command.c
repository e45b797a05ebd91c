// SPDX-License-Identifier: MIT
/* root_command.c - see root_command.h */
#include "cli/mounts/root_command.h"
#include "base/cleanup.h"
#include "base/wr.h"
#include "cli/client/client.h"
#include "cli/mounts/account.h"
#include "cli/term/output.h"
#include "os/caller.h"
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static bool is_named(const struct call *call, const char *name)
{
	return strcmp(call->command->name, name) == 0;
}

/* Return true if a command names the user or the unit that it is about. */
static bool stays_root(const struct call *call)
{
	if (is_named(call, "daemon hook"))
		return command_flag(call, "user");
	if (is_named(call, "log"))
		return command_flag(call, "unit");
	return false;
}

static bool names_file_or_program(const char *kind)
{
	return strcmp(kind, "FILE") == 0 || strcmp(kind, "DIR") == 0 ||
	       strcmp(kind, "PROGRAM") == 0;
}

/* Return true if a command may use a file or a program of root's.  Others give up all rights. */
static bool needs_rights(const struct call *call)
{
	const struct command_option *options = call->command->options;

	if (is_named(call, "export") || is_named(call, "fsck")) /* the directories */
		return true;
	if (is_named(call, "claim")) /* the program */
		return call->count > 1;
	for (size_t i = 0; options && options[i].name; i++) {
		if (strcmp(options[i].name, "profile") == 0) /* A bucket's key is in ~/.aws. */
			return true;
		if (call->values[i] && options[i].value && names_file_or_program(options[i].value))
			return true;
	}
	return false;
}

static bool is_out_of_reach(const char *dir)
{
	return access(dir, F_OK) < 0 && errno == EACCES;
}

/* Return true for a directory of the user below one that only root can enter, as in a snapshot. */
static bool is_users_but_out_of_reach(const char *dir)
{
	struct stat st;

	if (!is_out_of_reach(dir))
		return false;
	caller_use_rights(true);
	const bool exists = stat(dir, &st) == 0;

	caller_use_rights(false);
	return exists && S_ISDIR(st.st_mode) && st.st_uid == geteuid();
}

static void append(struct wr *line, const char *text)
{
	wr_raw(line, text, strlen(text));
}

/*
 * Root would have to follow the user's links in such a directory.  Print the command with a bind
 * mount instead.  variable is the one that names the directory, or NULL if an argument does.
 */
static enum exits refuse(const char *dir, const char *variable, int count, char *const *words)
{
	auto_wr line = {0};
	const char *device = getenv("PEERFS_HOME");

	if (variable) {
		append(&line, variable);
		append(&line, "=\"$d\" ");
	} else if (device) {
		append(&line, "PEERFS_HOME=");
		append(&line, output_quote(device));
		append(&line, " ");
	}
	append(&line, "peerfs");
	for (int i = 0; i < count; i++) {
		append(&line, " ");
		append(&line, strcmp(words[i], dir) == 0 ? "\"$d\"" : output_quote(words[i]));
	}
	wr_u8(&line, 0);
	return client_fail(
		EXIT_REFUSED,
		"cannot use %s: peerfs works there as its user, %u, who cannot enter the "
		"directories above it. Run: d=$(mktemp -d) && mount --bind %s \"$d\" && "
		"%s; umount \"$d\"",
		dir, (unsigned)geteuid(), output_quote(dir),
		line.bad ? "peerfs ..." : (const char *)line.at);
}

enum exits root_command_begin(const struct call *call, int count, char *const *words)
{
	if (stays_root(call))
		return EXIT_DONE;
	const enum exits x = account_become_owner(needs_rights(call));

	if (x || !caller_is_other())
		return x;
	const char *device = getenv("PEERFS_HOME");

	if (device && is_out_of_reach(device))
		return refuse(device, "PEERFS_HOME", count, words);
	if (!is_named(call, "export") && !is_named(call, "fsck"))
		return EXIT_DONE;
	for (int i = 0; i < count; i++)
		if (strchr(words[i], '/') && is_users_but_out_of_reach(words[i]))
			return refuse(words[i], NULL, count, words);
	return EXIT_DONE;
}
