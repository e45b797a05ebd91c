// SPDX-License-Identifier: MIT
/* ignore_apply.c - list the entries that disagree with the ignore rules, ask, and move them */
#include "cli/contents/ignore_apply.h"
#include "base/format.h"
#include "base/ids.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/waiting.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "os/field.h"
#include <stdlib.h>

static json_t *request_for(const json_t *plan, const json_t *entry, const char *path)
{
	return client_path(json_pack("{s:s, s:b}", "rules", field_text(plan, "rules"), "share",
				     field_is(entry, "action", "share")),
			   "path", path);
}

/* Move one entry, after fetching it if the daemon finds contents absent. */
static enum exits move_path(const json_t *plan, const json_t *entry, const char *path)
{
	json_t *answer = NULL;
	struct paths paths;
	struct ctl c;

	if (client_paths(&paths) || client_connect(&paths, false, &c))
		return EXIT_NO_DAEMON;
	const enum err e = ctl_ask(&c, "ignore_apply", request_for(plan, entry, path), -1, &answer);

	ctl_close(&c);
	if (e || field_number(json_object_get(answer, "parameters"), "exit") != EXIT_NOT_HERE)
		return client_result(e, answer, NULL);
	json_decref(answer);
	enum exits x = client_once(
		false, "hold",
		client_path(json_pack("{s:s, s:i}", "what", "fetch", "value", 0), "path", path),
		NULL);

	if (!x)
		x = waiting_for(WAITING_FETCHED, path, 0, UINT64_MAX);
	return x ? x : client_once(false, "ignore_apply", request_for(plan, entry, path), NULL);
}

static enum exits move_entry(const json_t *plan, const json_t *entry)
{
	const char *hex = field_text(entry, "path_hex"), *mount = field_text(plan, "mount");
	const size_t at = strlen(mount) + 1, len = strlen(hex) / 2;
	char *path;

	if (asprintf(&path, "%s/%s", mount, len ? hex : field_text(entry, "path")) < 0)
		return client_fail(EXIT_FAILED, "out of memory");
	if (len && ids_unhex(hex, (uint8_t *)path + at, len))
		path[at + len] = 0;
	const enum exits x = move_path(plan, entry, path);

	free(path);
	return x;
}

static enum exits move_all(const json_t *plan, bool shares, bool unshares)
{
	const json_t *entries = json_object_get(plan, "entries"), *entry;
	size_t i, shared = 0, unshared = 0;
	enum exits first = EXIT_DONE;

	json_array_foreach(entries, i, entry)
	{
		if (!(field_is(entry, "action", "share") ? shares : unshares))
			continue;
		const enum exits x = move_entry(plan, entry);

		*(field_is(entry, "action", "share") ? &shared : &unshared) += !x;
		first = first ? first : x;
		if (x == EXIT_NO_DAEMON || x == EXIT_NO_SPACE || x == EXIT_REFUSED)
			break;
	}
	output_set("moved", json_integer((json_int_t)shared + (json_int_t)unshared));
	output_say("%zu shared, %zu unshared", shared, unshared);
	if (unshared) {
		output_say("Unshared entries stay in the history. To get its own copy, run on "
			   "another computer:");
		output_say("  peerfs restore PATH && peerfs ignore apply PATH");
		output_say("For a secret, change it, and erase its history on an admin:");
		output_say("  peerfs purge PATH");
	}
	if (!first && ((shares && shared < field_number(plan, "share")) ||
		       (unshares && unshared < field_number(plan, "unshare"))))
		return client_fail(
			EXIT_PARTLY,
			"there are more entries than were listed. Run the command again.");
	return first && shared + unshared ? EXIT_PARTLY : first;
}

static void list_action(const json_t *plan, const char *action, const char *heading)
{
	const json_t *entry;
	size_t i;

	if (field_number(plan, action))
		output_say("%s", heading);
	json_array_foreach(output_is_json() ? NULL : json_object_get(plan, "entries"), i, entry)
	{
		if (field_is(entry, "action", action))
			output_say("%-8s %s", action, field_text(entry, "path"));
	}
}

static bool confirm_action(const json_t *plan, const char *action, const char *verb,
			   const char *where)
{
	const uint64_t count = field_number(plan, action);

	return count &&
	       confirm("%s %s %s?", verb, format_count(count, "entry", "entries").text, where);
}

static enum exits confirm_and_move(const struct call *call, const json_t *plan)
{
	const json_t *entries = json_object_get(plan, "entries");
	const size_t total = field_number(plan, "share") + field_number(plan, "unshare");

	if (output_is_json())
		output_document(plan);
	list_action(plan, "share", "Sharing lets every member read an entry:");
	list_action(plan, "unshare",
		    "Unsharing keeps an entry on this computer, and removes it from all others:");
	if (total > json_array_size(entries))
		output_say("and %zu more, which need another run",
			   total - json_array_size(entries));
	if (!total)
		output_say("everything agrees with the ignore rules");
	if (field_number(plan, "local"))
		output_say("Other computers also lose the entries that only .peerfsignore.local "
			   "names.");
	if (field_number(plan, "private"))
		output_say(
			"That file is personal, or a copy of an ignored one. Check that it has no "
			"secret.");
	if (!total || command_flag(call, "dry-run"))
		return EXIT_DONE;
	if (command_flag(call, "yes"))
		return move_all(plan, true, true);
	if (output_is_json() || !confirm_is_possible())
		return client_fail(EXIT_USAGE,
				   "nothing was changed, because there is no terminal. Add --yes.");
	const bool shares = confirm_action(plan, "share", "Share", "with all members");
	const bool unshares = confirm_action(plan, "unshare", "Delete", "from all other computers");

	return (shares || unshares) && !confirm_has_ended()
		       ? move_all(plan, shares, unshares)
		       : client_fail(EXIT_FAILED, "nothing was changed");
}

/* Keep the first folder, and return true at a second one. */
static bool is_second(void *arg, const struct located *folder)
{
	struct located *first = arg;

	if (first->name[0])
		return true;
	*first = *folder;
	return false;
}

enum exits ignore_apply_run(const struct call *call)
{
	struct located here = {0}, only = {0};
	const char *arg = command_arg(call, 0);
	json_t *plan = NULL;
	enum exits x;

	if (!arg && locate_by_path(".", &here))
		arg = here.dir;
	if (!arg && (locate_each(is_second, &only) || !only.dir[0]))
		return command_misuse(call->command, "name a mounted folder, or a path in it");
	char *path = client_entry(arg ? arg : only.dir, &x);

	if (path)
		x = client_once(false, "ignore_list", client_path(json_object(), "path", path),
				&plan);
	if (!x)
		x = confirm_and_move(call, plan);
	free(path);
	json_decref(plan);
	return x;
}
