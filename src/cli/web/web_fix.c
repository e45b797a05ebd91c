// SPDX-License-Identifier: MIT
/*
 * web_fix.c - the fixes of problems as buttons
 *
 * I1  The page sends only a button's id.  The arguments come from a diagnosis that is made after
 *     the click, so a fix whose problem has gone does not run.
 * I2  The id of a destructive fix covers the words of its problem, which the user has agreed to.
 * I3  A destructive fix runs only after a question, from here or from its command.
 * I4  A fix has either a button or an obstacle.  So the page offers no button that must fail, and
 *     shows no command that it could run itself.
 */
#include "cli/web/web_fix.h"
#include "base/cleanup.h"
#include "cli/status/digest.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "cli/web/web_job.h"
#include "cli/web/web_stale.h"
#include "cli/web/web_text.h"
#include "os/field.h"
#include "store/files.h"
#include <assert.h>

static bool may_write(const json_t *folder)
{
	return field_is(folder, "role", "writer") || field_is(folder, "role", "admin");
}

/* Return who else must run a fix, "pointless" if nobody can now, or NULL if this device can. */
static const char *obstacle_of(const struct fix_row *row, const json_t *folder,
			       const json_t *problem)
{
	/* Every device may release the changes that its own limits hold back. */
	const bool is_own_limit = problem_kind_of(problem) == PROBLEM_QUARANTINE;

	if (row->needs_admin && !field_is(folder, "role", "admin"))
		return "admin";
	if (row->needs_writer && !may_write(folder) && !is_own_limit)
		return "writer";
	if (row->needs_keeper && !field_flag(folder, "keeps"))
		return "keeper";
	if (row->needs_files && field_is(folder, "role", "helper"))
		return "pointless";
	if (row->needs_cache && field_flag(folder, "keeps"))
		return "pointless";
	if (row->needs_connection && !field_number(folder, "connected"))
		return "pointless";
	return NULL;
}

/* Return the ID of the member that a fix names by its name or its ID, or NULL. */
static json_t *device_named(const json_t *folder, const json_t *word)
{
	const json_t *members = json_object_get(folder, "other_members");
	const char *text = json_string_value(word);

	for (size_t i = 0; text && i < json_array_size(members); i++) {
		const json_t *member = json_array_get(members, i);

		if (field_is(member, "device", text) ||
		    strcmp(wording_member_word(member, members).text, text) == 0)
			return json_object_get(member, "device");
	}
	return NULL;
}

static void add_button(json_t *all, const json_t *folder, const json_t *problem, json_t *fix)
{
	json_t *action = json_object_get(fix, "action");
	json_t *operand = json_array_get(json_object_get(action, "operands"), 0);
	const struct fix_row *row = fix_row_of(action);

	if (!row) /* It needs another device, root or a shell. */
		return;
	const char *obstacle = obstacle_of(row, folder, problem);

	if (obstacle) { /* I4 */
		field_set_text(fix, "obstacle", obstacle);
		return;
	}
	const bool is_destructive = row->loss || row->asks;
	json_t *id = web_stale_fingerprint(
		json_pack("[s, s, s, O]", field_text(folder, "id"), field_text(problem, "id"),
			  is_destructive ? field_text(problem, "text") : "" /* I2 */, action));
	json_auto_t *button = json_pack("{s:o, s:s, s:s, s:s*, s:b, s:O}", "id", id, "label",
					row->button, "folder", field_text(folder, "name"), "view",
					row->view, "dangerous", is_destructive, "action", action);

	if (row->has_subject)
		(void)json_object_set(button, "subject", operand);
	if (row->acts_on_device)
		(void)json_object_set(button, "device", device_named(folder, operand));
	field_set(fix, "buttons", json_pack("[O]", button));
	(void)json_array_append(all, button);
}

static void add_to_problems(json_t *all, const json_t *folder, const json_t *problems)
{
	for (size_t i = 0; i < json_array_size(problems); i++) {
		const json_t *problem = json_array_get(problems, i);
		const json_t *fixes = json_object_get(problem, "fixes");

		for (size_t k = 0; k < json_array_size(fixes); k++)
			add_button(all, folder, problem, json_array_get(fixes, k));
	}
}

static void add_to_folders(json_t *all, const json_t *folders)
{
	for (size_t i = 0; i < json_array_size(folders); i++) {
		const json_t *folder = json_array_get(folders, i);

		add_to_problems(all, folder, json_object_get(folder, "problems"));
	}
}

/* For a missing store, "status" has its advice only in the daemon's text. */
static void offer_for_missing_stores(const json_t *unopened)
{
	for (size_t i = 0; i < json_array_size(unopened); i++) {
		const json_t *folder = json_array_get(unopened, i);
		json_t *problem = json_array_get(json_object_get(folder, "problems"), 0);

		if (!field_is(folder, "why", "store_missing"))
			continue;
		fix_offer(problem, "Run", FIX_OPEN_STORE);
		if (!files_are_in(field_text(folder, "store")))
			fix_offer(problem, "Only if the disk is gone for good, run",
				  FIX_LEAVE_BY_FORCE, field_text(folder, "name"));
	}
}

void web_fix_mark(const json_t *folder, const json_t *problems)
{
	json_auto_t *unused = json_array();

	add_to_problems(unused, folder, problems);
}

void web_fix_add_buttons(json_t *status, bool lacks_autostart)
{
	json_auto_t *copy = json_deep_copy(status); /* "problems" stays as in "status --json" */
	json_t *device_problems = json_incref(json_object_get(copy, "device_problems"));
	json_t *all = json_array();

	if (!device_problems)
		device_problems = json_array();
	for (size_t i = 0; i < json_array_size(device_problems); i++) {
		json_t *problem = json_array_get(device_problems, i);

		field_set_flag(problem, "folded", digest_is_quiet(problem));
	}
	if (lacks_autostart) {
		json_t *p = problem_add(device_problems, PROBLEM_AUTOSTART_OFF,
					"your folders will not be mounted at the next login");

		fix_offer(p, "Run", FIX_AUTOSTART);
	}
	offer_for_missing_stores(json_object_get(copy, "unopened"));
	add_to_problems(all, NULL, device_problems);
	add_to_folders(all, json_object_get(copy, "unopened"));
	add_to_folders(all, json_object_get(copy, "folders"));
	field_set(status, "digest", digest_of_status(copy));
	field_set(status, "device_problems", device_problems);
	field_set(status, "buttons", all);
}

static const json_t *find_action(const json_t *overview, const char *id)
{
	const json_t *buttons = json_object_get(overview, "buttons");

	for (size_t i = 0; i < json_array_size(buttons); i++)
		if (field_is(json_array_get(buttons, i), "id", id))
			return json_object_get(json_array_get(buttons, i), "action");
	return NULL;
}

static json_t *ask_for(const char *input)
{
	const char *text = "Name or address of the computer";

	if (strcmp(input, "DIR") == 0)
		text = "New or empty directory";
	if (strcmp(input, "SIZE") == 0)
		text = "Size, such as 500M or 20G";
	return json_pack("{s:{s:s, s:s}}", "question", "text", text, "input", input);
}

json_t *web_fix_run(const json_t *overview, const json_t *request)
{
	const json_t *action = find_action(overview, field_text(request, "id"));
	const struct fix_row *row = fix_row_of(action);

	if (!row) /* I1 */
		return web_backend_error(
			EXIT_CONFLICT, "nothing was done, because the problem has gone or changed");
	if (row->view) /* A recovery key, for example, must not become the output of a job. */
		return web_backend_error(EXIT_USAGE, "this fix has its own screen");
	const char *input = fix_input(row);

	assert(!input || !row->loss); /* A request has one answer. */
	if (row->loss && !field_flag(request, "answer")) /* I3 */
		return json_pack("{s:{s:s+, s:b}}", "question", "text", row->loss, " Continue?",
				 "default", false);
	auto_free char *value =
		input ? web_text_from_hex(json_object_get(request, "answer")) : NULL;

	if (input && !value)
		return ask_for(input);
	json_auto_t *arguments = fix_arguments(action, value);

	return arguments ? web_job_start_dialog(arguments, "", row->button) : NULL;
}
