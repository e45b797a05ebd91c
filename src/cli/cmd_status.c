// SPDX-License-Identifier: MIT
/* cmd_status.c - the commands that show the state of folders, files and devices */
#include "base/cleanup.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/request.h"
#include "cli/contents/list_files.h"
#include "cli/contents/nearby.h"
#include "cli/families.h"
#include "cli/overview.h"
#include "cli/status/show.h"
#include "cli/term/output.h"
#include "os/field.h"

/* Return true if an argument means a folder by its name.  An existing path in a folder takes
 * precedence, so "status docs" next to the mount point "docs" is about that path. */
static bool is_folder_name(const char *arg)
{
	struct located folder;

	return !strchr(arg, '/') && locate_named_path(arg, &folder);
}

static enum exits show_one_path(const char *path, bool verbose)
{
	struct located folder;
	json_t *answer = NULL;
	const bool adds_folder =
		!output_is_json() && locate_by_path(path, &folder) && strcmp(folder.dir, path) == 0;
	enum exits x =
		client_once(false, "status", client_path(json_object(), "path", path), &answer);

	if (x == EXIT_NO_SUCH && adds_folder) /* say why it is not mounted */
		(void)overview_show(folder.name, verbose);
	if (x)
		return x;
	if (adds_folder) {
		x = overview_show(folder.name, verbose);
		(void)putchar('\n');
		(void)json_object_del(answer, "health"); /* the overview has shown it */
	}
	if (!x)
		request_print(answer, show_path);
	json_decref(answer);
	return x;
}

/* A running daemon goes on with its old settings, but the next one would not start. */
static void check_configuration(void)
{
	char why[CONF_WHY];
	struct conf conf;
	auto_free struct paths *p = malloc(sizeof(*p));

	if (!p || paths_find(p, why, sizeof(why)))
		return;
	if (conf_load(p->config, &conf, why, sizeof(why)))
		output_warn("the daemon cannot start until this is corrected: %s", why);
	else
		conf_free(&conf);
}

static enum exits run_status(const struct call *call)
{
	const char *arg = command_arg(call, 0);
	enum exits x;

	check_configuration();
	if (!arg || is_folder_name(arg))
		return overview_show(arg, command_flag(call, "verbose"));
	char *path = client_entry(arg, &x);

	if (path)
		x = show_one_path(path, command_flag(call, "verbose"));
	free(path);
	return x;
}

static enum exits run_peers(const struct call *call)
{
	return request_and_print("peers", json_pack("{s:s*}", "name", command_arg(call, 0)),
				 show_peers);
}

static enum exits run_devices(const struct call *call)
{
	return request_and_print("peers", json_pack("{s:s*}", "name", command_arg(call, 0)),
				 show_devices);
}

static enum exits run_why(const struct call *call)
{
	const struct nearby request = {.paths = call->args, .count = call->count};

	return nearby_each(call->command->name, &request);
}

static enum exits run_ls(const struct call *call)
{
	const char *dir = call->count ? call->args[0] : ".";

	return command_flag(call, "ignored") ? list_files_ignored(dir) : list_files_run(dir);
}

static const struct command_option ls_options[] = {
	{"ignored", NULL, "List the ignored paths below PATH, which have no second copy"},
	{0},
};

static const struct command_option status_options[] = {
	{"verbose", NULL, "Show every problem, store and member, and the daemon"},
	{0},
};

const struct command cmd_status_commands[] = {
	{
		.name = "status",
		.arguments = "[FOLDER|PATH]",
		.summary = "Show the state of all folders, one folder or one path",
		.details =
			"Each folder has a verdict. The problems follow, worst first, each with "
			"the command that fixes it. A folder is safe when every file is in two "
			"places: on this computer and in another's full copy, or in two full "
			"copies.\n"
			"For a file or directory, status shows how much of it is on this computer.",
		.example = "peerfs status\n"
			   "peerfs status docs\n"
			   "peerfs status ~/Documents/thesis",
		.options = status_options,
		.accepts_bytes = true,
		.accepts_old_daemon = true,
		.run = run_status,
	},
	{
		.name = "ls",
		.arguments = "[PATH]",
		.summary = "List a directory, and what of it is on this computer",
		.example = "peerfs ls ~/Documents",
		.options = ls_options,
		.accepts_bytes = true,
		.run = run_ls,
	},
	{
		.name = "why",
		.arguments = "PATH...",
		.summary = "Explain where a file is and what blocks it",
		.example = "peerfs why ~/Documents/thesis.pdf",
		.accepts_bytes = true,
		.run = run_why,
	},
	{
		.name = "holders",
		.arguments = "PATH...",
		.summary = "List the computers that have a file's contents",
		.example = "peerfs holders ~/Documents/thesis.pdf",
		.accepts_bytes = true,
		.run = run_why,
	},
	{
		.name = "peers",
		.arguments = "[FOLDER]",
		.summary = "Show who is connected, and who is behind",
		.example = "peerfs peers",
		.run = run_peers,
	},
	{
		.name = "devices",
		.arguments = "[FOLDER]",
		.summary = "List the members with their IDs and roles",
		.example = "peerfs devices",
		.run = run_devices,
	},
	{0},
};
