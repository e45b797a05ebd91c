// SPDX-License-Identifier: MIT
/*
 * web_fix.c - the fixes of problems as buttons
 *
 * I1  The page sends only a button's id.  The arguments come from a diagnosis that is made after
 *     the click, so a fix whose problem has gone does not run.
 * I2  The id of a destructive fix covers the words of its problem, which the user has agreed to.
 * I3  A destructive fix runs only after a question, from here or from its command.
 */
#include "cli/web/web_fix.h"
#include "base/cleanup.h"
#include "cli/status/digest.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/web/web_job.h"
#include "cli/web/web_stale.h"
#include "cli/web/web_text.h"
#include "os/field.h"
#include "store/files.h"
#include <assert.h>

static bool can_run_here(const struct fix_row *row, const json_t *folder)
{
	if (!row)
		return false;
	if (row->needs_admin && !field_is(folder, "role", "admin"))
		return false;
	if (row->needs_keeper && !field_flag(folder, "keeps"))
		return false;
	return true;
}

static void add_button(json_t *all, const json_t *folder, const json_t *problem, json_t *fix)
{
	json_t *action = json_object_get(fix, "action");
	const struct fix_row *row = fix_row_of(action);

	if (!can_run_here(row, folder))
		return;
	const bool is_destructive = row->loss || row->asks;
	json_t *id = web_stale_fingerprint(
		json_pack("[s, s, s, O]", field_text(folder, "id"), field_text(problem, "id"),
			  is_destructive ? field_text(problem, "text") : "" /* I2 */, action));
	json_auto_t *button = json_pack("{s:o, s:s, s:s, s:s*, s:b, s:O}", "id", id, "label",
					row->button, "folder", field_text(folder, "name"), "view",
					row->view, "dangerous", is_destructive, "action", action);

	if (row->has_subject)
		(void)json_object_set(button, "subject",
				      json_array_get(json_object_get(action, "operands"), 0));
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

/* A note that is worth a notification, such as a mass change, stays in view. */
static bool is_folded(const json_t *message)
{
	if (!field_is(message, "severity", "note"))
		return false;
	return problem_row(problem_kind_of(message))->notify != ANNOUNCE_EACH;
}

void web_fix_add_buttons(json_t *status, bool lacks_autostart)
{
	json_auto_t *copy = json_deep_copy(status); /* "problems" stays as in "status --json" */
	json_t *all = json_array(), *device_problems = json_array();

	if (lacks_autostart) {
		json_t *p = problem_add(device_problems, PROBLEM_AUTOSTART_OFF,
					"your folders will not be mounted at the next login");

		fix_offer(p, "Run", FIX_AUTOSTART);
	}
	offer_for_missing_stores(json_object_get(copy, "unopened"));
	add_to_problems(all, NULL, device_problems);
	add_to_folders(all, json_object_get(copy, "unopened"));
	add_to_folders(all, json_object_get(copy, "folders"));
	json_t *digest = digest_of_status(copy);

	for (size_t i = 0; i < json_array_size(digest); i++)
		field_set_flag(json_array_get(digest, i), "folded",
			       is_folded(json_array_get(digest, i)));
	field_set(status, "digest", digest);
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
	const char *text = "Name or address of the device";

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
