// SPDX-License-Identifier: MIT
/* cmd_history.c - the commands for conflicts and earlier versions */
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/client/request.h"
#include "cli/conflicts/build_hints.h"
#include "cli/conflicts/git_resolve.h"
#include "cli/conflicts/merge_conflicts.h"
#include "cli/families.h"
#include "cli/history/list_changes.h"
#include "cli/history/personal_restore.h"
#include "cli/history/purge.h"
#include "cli/history/undo.h"
#include "cli/members/share/guest_command.h"
#include "cli/status/show.h"
#include "cli/term/confirm.h"
#include "os/field.h"

static enum exits run_conflicts(const struct call *call)
{
	json_auto_t *answer = NULL;
	const enum exits x = client_once(
		false, "conflicts", json_pack("{s:s*}", "name", command_arg(call, 0)), &answer);

	if (x)
		return x;
	merge_conflicts_annotate(answer);
	request_print(answer, show_conflicts);
	if (!output_is_json())
		build_hints_print(answer);
	return EXIT_DONE;
}

/* Send the request, and repeat it if the user agrees to undo changes made after the sides met. */
static enum exits request_resolve(const struct call *call, json_t *take_parameters, json_t **answer)
{
	json_auto_t *parameters = take_parameters;

	if (!command_flag(call, "whole"))
		return client_once(false, "resolve", json_incref(parameters), answer);
	if (command_flag(call, "dry-run"))
		return client_once(false, "resolve_plan", json_incref(parameters), answer);
	field_set_flag(parameters, "yes", command_flag(call, "yes"));
	field_set_flag(parameters, "asks",
		       call->count == 1 && confirm_is_possible() && !output_is_json());
	const enum exits x = client_once(false, "resolve_whole", json_incref(parameters), answer);

	if (x || !json_object_get(*answer, "plans"))
		return x;
	show_resolved(*answer);
	json_decref(*answer);
	if (!confirm("Undo the later changes too? They stay in the history."))
		return client_fail(EXIT_CONFLICT, "nothing was changed");
	field_set_flag(parameters, "yes", true);
	return client_once(false, "resolve_whole", json_incref(parameters), answer);
}

static enum exits run_resolve(const struct call *call)
{
	const char *keep = command_value(call, "keep");
	enum exits x;

	if (command_flag(call, "merge"))
		return keep || command_flag(call, "whole") || command_flag(call, "again")
			       ? command_misuse(call->command, "--merge cannot be combined with "
							       "--keep, --whole or --again")
			       : merge_conflicts_run(call);
	if (command_flag(call, "dry-run") && !command_flag(call, "whole"))
		return command_misuse(call->command, "--dry-run needs --merge or --whole");
	if (!keep)
		return command_misuse(call->command, "missing option --keep or --merge");
	if (command_flag(call, "again") && !command_flag(call, "whole"))
		return command_misuse(call->command, "--again needs --whole");
	json_t *paths = json_array(), *answer;

	for (int i = 0; i < call->count; i++) {
		char *path = client_entry(call->args[i], &x);

		if (!path) {
			json_decref(paths);
			return x;
		}
		(void)json_array_append_new(paths, client_path(json_object(), "path", path));
		free(path);
	}
	json_t *parameters = json_pack("{s:o, s:b, s:b}", "paths", paths, "all",
				       command_flag(call, "all"), "runs_git", true);

	if (command_flag(call, "again"))
		field_set_flag(parameters, "again", true);
	x = request_resolve(call, client_path(parameters, "keep", keep), &answer);
	if (x)
		return x;
	x = git_resolve_finish(answer, keep);
	if (x) {
		json_decref(answer);
		return x;
	}
	request_print(answer, show_resolved);
	const json_int_t unresolved = json_integer_value(json_object_get(answer, "unresolved"));

	if (unresolved)
		x = client_fail(
			EXIT_PARTLY, "%s not resolved. Run: peerfs conflicts",
			format_count((uint64_t)unresolved, "conflict was", "conflicts were").text);
	json_decref(answer);
	return x;
}

static enum exits run_versions(const struct call *call)
{
	return undo_versions(call->args[0]);
}

static enum exits run_changes(const struct call *call)
{
	return list_changes_run(command_arg(call, 0), command_value(call, "since"),
				command_value(call, "device"));
}

static bool is_repeated(const struct call *call, int index)
{
	for (int i = 0; i < index; i++)
		if (strcmp(call->args[i], call->args[index]) == 0)
			return true;
	return false;
}

static enum exits restore_path(const struct call *call, const char *path, json_t *papers)
{
	if (command_flag(call, "unreadable"))
		return undo_restore_unreadable(path);
	return undo_restore(path, &(struct undo_options){command_value(call, "at"),
							 command_value(call, "to"),
							 command_value(call, "from"), papers});
}

/* Refuse an option for personal files beside one that is only for shared files. */
static enum exits check_personal_option(const struct call *call, const char *option)
{
	if (!command_value(call, option))
		return EXIT_DONE;
	if (command_value(call, "id"))
		return client_fail(EXIT_USAGE, "--%s cannot be combined with --id", option);
	if (command_flag(call, "unreadable"))
		return client_fail(EXIT_USAGE, "--%s cannot be combined with --unreadable", option);
	return EXIT_DONE;
}

static enum exits run_restore(const struct call *call)
{
	const char *at = command_value(call, "at"), *to = command_value(call, "to");
	const char *id = command_value(call, "id"), *paper = command_value(call, "paper");
	json_auto_t *papers = NULL;
	enum exits first_failure = EXIT_DONE;
	bool has_restored = false;

	if (check_personal_option(call, "paper"))
		return EXIT_USAGE;
	if (check_personal_option(call, "from"))
		return EXIT_USAGE;
	if (id && (at || to || command_flag(call, "unreadable")))
		return client_fail(EXIT_USAGE,
				   "--id cannot be combined with --at, --to or --unreadable");
	if (id && call->count > 1)
		return client_fail(EXIT_USAGE, "--id names one version, so it takes only one PATH");
	for (int i = 0; i < (to ? 1 : call->count); i++)
		if (!guest_command_confirm_restore(to ? to : call->args[i]))
			return client_fail(EXIT_FAILED, "cancelled; nothing was restored");
	if (id)
		return undo_restore_version(call->args[0], id);
	if (command_flag(call, "unreadable") && (at || to))
		return client_fail(EXIT_USAGE, "--unreadable cannot be combined with --at or --to");
	first_failure = paper ? personal_restore_read_paper(paper, &papers) : EXIT_DONE;
	if (first_failure)
		return first_failure;
	for (int i = 0; i < call->count; i++) {
		if (is_repeated(call, i)) /* A second restore would undo the first. */
			continue;
		if (i > 0)
			output_flush();
		const enum exits x = restore_path(call, call->args[i], papers);

		first_failure = first_failure ? first_failure : x;
		has_restored |= x == EXIT_DONE;
	}
	return first_failure && has_restored ? EXIT_PARTLY : first_failure;
}

static enum exits run_purge(const struct call *call)
{
	if (command_flag(call, "allow") && command_flag(call, "dry-run"))
		return client_fail(EXIT_USAGE, "--allow cannot be combined with --dry-run");
	if (command_flag(call, "allow"))
		return purge_allow(call->args[0]);
	return purge_run(&(struct purge_options){.path = call->args[0],
						 .timeout = command_value(call, "timeout"),
						 .yes = command_flag(call, "yes"),
						 .dry_run = command_flag(call, "dry-run")});
}

static const struct command_option purge_options[] = {
	{"dry-run", NULL, "Only show what would be erased"},
	{"allow", NULL,
	 "On a full copy, stop delaying another computer's large purge. PATH is the folder's name"},
	{"yes", NULL, "Do not ask"},
	{"timeout", "DURATION", "Stop waiting for the computers after this time (default: 10m)"},
	{0},
};

static const struct command_option resolve_options[] = {
	{"keep", "mine|theirs|both|base|DEVICE|NAME",
	 "What to keep: one side, both under their present names, the version "
	 "that both sides started from, the version of DEVICE, or the conflict "
	 "copy NAME"},
	{"merge", NULL, "Combine the edits of a text file, unless they overlap"},
	{"dry-run", NULL, "Only show the result of --merge or --whole"},
	{"all", NULL, "Also resolve all conflicts below PATH"},
	{"whole", NULL, "Undo all of the other side's concurrent changes below the directory PATH"},
	{"yes", NULL, "With --whole, do not ask before undoing changes made after the sides met"},
	{"again", NULL, "Switch sides after an earlier --whole, and undo all changes since then"},
	{0},
};

static const struct command_option changes_options[] = {
	{"since", "TIME", "Start at this time, such as 2h or Monday, instead of 24 hours ago"},
	{"device", "DEVICE", "List only the changes of this computer"},
	{0},
};

static const struct command_option restore_options[] = {
	{"at", "TIME",
	 "Restore the state at this time, such as 2h, yesterday or \"2026-11-25 "
	 "14:03\""},
	{"to", "DIR", "Put the result into DIR and leave PATH unchanged"},
	{"unreadable", NULL, "Return all unreadable files in PATH to their last readable version"},
	{"from", "DEVICE", "Restore personal .env files as this computer of yours saved them"},
	{"paper", "FILE", "Open personal .env files with the words of your recovery paper"},
	{"id", "INODE:VERSION", "Restore the version that has these IDs in \"versions --json\""},
	{0},
};

const struct command cmd_history_commands[] = {
	{
		.name = "conflicts",
		.arguments = "[FOLDER]",
		.summary = "List what was changed on two computers at once",
		.example = "peerfs conflicts",
		.run = run_conflicts,
	},
	{
		.name = "resolve",
		.arguments = "PATH...",
		.summary = "Resolve a conflict on every computer",
		.example = "peerfs resolve notes.txt --keep mine\n"
			   "peerfs resolve notes --merge --all\n"
			   "peerfs resolve vault --whole --keep theirs",
		.options = resolve_options,
		.accepts_bytes = true,
		.paths_may_be_gone = true,
		.run = run_resolve,
	},
	{
		.name = "changes",
		.arguments = "[PATH]",
		.summary = "List who changed what",
		.details = "Without PATH, list the changes in all folders. To see a folder "
			   "as it was, look into .peerfs/at/TIME in its root.",
		.example = "peerfs changes\n"
			   "peerfs changes thesis --since yesterday --device laptop",
		.options = changes_options,
		.accepts_bytes = true,
		.paths_may_be_gone = true,
		.run = run_changes,
	},
	{
		.name = "versions",
		.arguments = "PATH",
		.summary = "List the earlier versions of a file",
		.details = "For a directory, list what was removed from it or moved away, and "
			   "what was removed from its subdirectories.",
		.example = "peerfs versions notes.txt",
		.accepts_bytes = true,
		.paths_may_be_gone = true,
		.run = run_versions,
	},
	{
		.name = "restore",
		.arguments = "PATH...",
		.summary = "Bring back an earlier version or a removed file",
		.details =
			"Without --at, the previous version is restored. A directory is restored "
			"with everything below it. To look before you restore, open "
			".peerfs/at/TIME in the root of the folder.",
		.example = "peerfs restore notes.txt budget.ods\n"
			   "peerfs restore thesis --at yesterday --to /tmp",
		.options = restore_options,
		.accepts_bytes = true,
		.paths_may_be_gone = true,
		.folder_option = "unreadable",
		.run = run_restore,
	},
	{
		.name = "purge",
		.arguments = "PATH",
		.summary = "Erase the history of a file on every computer",
		.details = "The earlier versions of a file are erased, whether it still exists or "
			   "was deleted. Its current contents stay, so first remove a secret from "
			   "them. For a directory, the history of everything below it is erased. "
			   "Only an admin can purge, and it cannot be undone. Run the command "
			   "again to see which computers have finished.",
		.example = "peerfs purge passwords.txt\n"
			   "peerfs purge old-project --dry-run",
		.options = purge_options,
		.accepts_bytes = true,
		.paths_may_be_gone = true,
		.folder_option = "allow",
		.run = run_purge,
	},
	{0},
};
