// SPDX-License-Identifier: MIT
/*
 * web_summary.c - the headline of the first screen, and the line of each folder
 *
 * The diagnosis has decided what is true.  This file chooses the short words for it, and how loud
 * they are.
 *
 * I1  Computers that are switched off are an ordinary state, as long as their copies count.
 * I2  The headline is good only if no message is a warning or an error, every folder that has
 *     files is safe, and the computer is ready.
 */
#include "cli/web/web_summary.h"
#include "cli/status/problem.h"
#include "cli/status/show_alerts.h"
#include "cli/status/show_guests.h"
#include "cli/status/summary.h"
#include "os/field.h"

static json_t *label(const char *tone, const char *text)
{
	return json_pack("{s:s, s:s}", "tone", tone, "text", text);
}

/* ---- folders ---- */

static bool has_files_to_lose(const json_t *folder)
{
	if (field_is(folder, "role", "helper")) /* It cannot count copies. */
		return false;
	if (field_is(folder, "role", "none"))
		return false;
	if (show_guests_is_hidden(folder)) /* The original has the files. */
		return false;
	return field_number(folder, "files") > 0;
}

static json_t *safety_label(const json_t *folder)
{
	static const struct {
		const char *verdict, *tone, *text;
	} rows[] = {
		{"safe", "good", "Safe"},
		{"one_keeper", "note", "One full copy"},
		{"kept_here", "note", "Kept only here"},
		{"few_keepers", "warning", "Too few copies"},
		{"unconfirmed", "warning", "Not confirmed lately"},
		{"not_safe", "warning", "Not safe"},
	};

	if (!has_files_to_lose(folder))
		return label("note", field_is(folder, "role", "helper") ? "Encrypted" : "");
	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		if (field_is(folder, "copies_verdict", rows[i].verdict))
			return label(rows[i].tone, rows[i].text);
	return label("note", "Checking…");
}

static json_t *state_label(const json_t *folder)
{
	const json_t *problems = json_object_get(folder, "problems");
	const char *unsent = field_text(json_object_get(folder, "unsent"), "text");
	bool is_alone = false;

	for (size_t i = 0; i < json_array_size(problems); i++) {
		const json_t *problem = json_array_get(problems, i);

		if (problem_kind_of(problem) == PROBLEM_OFFLINE) /* I1 */
			is_alone = true;
		else if (problem_verdict(problem))
			return label(field_text(problem, "severity"), problem_verdict(problem));
	}
	if (show_alerts_has_recent(problems))
		return label("warning", "many files were changed");
	if (field_is(folder, "verdict", "not_shared"))
		return label("note", summary_describe_unshared(folder));
	if (unsent[0])
		return label("note", unsent);
	if (is_alone)
		return label("note", "no other computer connected");
	if (field_is(json_object_get(folder, "ready"), "state", "syncing"))
		return label("note", "syncing");
	return label("note", field_is(folder, "verdict", "syncing") ? "syncing" : "up to date");
}

static void label_folders(const json_t *folders)
{
	for (size_t i = 0; i < json_array_size(folders); i++) {
		json_t *folder = json_array_get(folders, i);

		field_set(folder, "safety_label", safety_label(folder));
		field_set(folder, "state_label", state_label(folder));
	}
}

/* ---- messages ---- */

static bool covers(const json_t *message, const json_t *folder)
{
	const json_t *names = json_object_get(message, "folders");

	for (size_t i = 0; i < json_array_size(names); i++)
		if (json_equal(json_array_get(names, i), json_object_get(folder, "name")))
			return true;
	return false;
}

static bool covers_any(const json_t *message, const json_t *folders, bool (*test)(const json_t *))
{
	for (size_t i = 0; i < json_array_size(folders); i++)
		if (covers(message, json_array_get(folders, i)) && test(json_array_get(folders, i)))
			return true;
	return false;
}

/* The message about the absence then also stands for those about its keepers. */
static bool has_silent_keeper(const json_t *folder)
{
	const json_t *problems = json_object_get(folder, "problems");

	for (size_t i = 0; i < json_array_size(problems); i++) {
		const json_t *problem = json_array_get(problems, i);

		if (problem_kind_of(problem) == PROBLEM_SILENT_KEEPER)
			return !field_is(problem, "severity", "note");
	}
	return false;
}

static bool lacks_files(const json_t *folder)
{
	const json_t *here = json_object_get(folder, "here");

	return !field_is(here, "state", "all") && !field_is(here, "state", "empty");
}

static bool lacks_recovery_key(const json_t *folder)
{
	return field_flag(folder, "recovery_key_missing");
}

static bool is_folded(const json_t *message, const json_t *folders)
{
	if (!field_is(message, "severity", "note"))
		return false;
	if (problem_kind_of(message) == PROBLEM_OFFLINE) /* It says why files cannot be opened. */
		return !covers_any(message, folders, lacks_files);
	if (problem_kind_of(message) == PROBLEM_OFFER) /* It waits for an answer. */
		return false;
	if (problem_kind_of(message) == PROBLEM_ORIGINALS) /* They stay until the user acts. */
		return false;
	if (problem_kind_of(message) == PROBLEM_NO_RECOVERY_KEY) /* The user relies on the paper. */
		return false;
	if (problem_kind_of(message) == PROBLEM_SINGLE_ADMIN) /* The paper may leave it out, too. */
		return !covers_any(message, folders, lacks_recovery_key);
	/* A note that is worth a notification, such as a mass change, stays in view. */
	return problem_row(problem_kind_of(message))->notify != ANNOUNCE_EACH;
}

static void grade_messages(const json_t *digest, const json_t *folders)
{
	for (size_t i = 0; i < json_array_size(digest); i++) {
		json_t *message = json_array_get(digest, i);

		if (problem_kind_of(message) == PROBLEM_OFFLINE &&
		    !covers_any(message, folders, has_silent_keeper)) /* I1 */
			problem_make_note(message);
		field_set_flag(message, "folded", is_folded(message, folders));
	}
}

/* ---- the headline ---- */

static bool any_has(const json_t *list, const char *key, const char *value)
{
	for (size_t i = 0; i < json_array_size(list); i++)
		if (field_is(json_array_get(list, i), key, value))
			return true;
	return false;
}

static json_t *safety_headline(const json_t *digest, const json_t *folders)
{
	json_auto_t *counted = json_array();
	size_t safe = 0;

	for (size_t i = 0; i < json_array_size(folders); i++) {
		json_t *folder = json_array_get(folders, i);

		if (!has_files_to_lose(folder))
			continue;
		(void)json_array_append(counted, folder);
		safe += field_is(folder, "copies_verdict", "safe");
	}
	if (any_has(digest, "severity", "error"))
		return label("error", "Something needs your attention now.");
	if (any_has(counted, "copies_verdict", "not_safe"))
		return label("warning", "Some files are not safe yet.");
	if (any_has(digest, "severity", "warning") || show_alerts_has_recent(digest))
		return label("warning", "Something needs your attention.");
	if (any_has(counted, "copies_verdict", "unknown"))
		return label("note", "Checking your files…");
	if (safe < json_array_size(counted)) /* I2 */
		return label("note", "Some files have only one full copy.");
	if (safe)
		return label("good", "Everything is safe.");
	if (any_has(digest, "id", "offer"))
		return label("note", "An invitation is waiting for your answer.");
	return label("note", "Nothing needs attention.");
}

/* Put the verdict on the remaining work first.  While there is some, good news would mislead. */
static json_t *headline(const json_t *ready, const json_t *digest, const json_t *folders)
{
	json_t *line = safety_headline(digest, folders);
	const bool is_good = field_is(line, "tone", "good");
	const bool has_work =
		field_is(ready, "state", "syncing") || field_is(ready, "state", "stalled");

	if (field_is(line, "tone", "error") || !json_array_size(folders))
		return line;
	if (has_work && !field_is(line, "tone", "warning"))
		field_set(line, "text", json_sprintf("%s.", field_text(ready, "text")));
	else
		field_set(line, "text",
			  json_sprintf("%s. %s", field_text(ready, "text"),
				       field_text(line, "text")));
	if (is_good && !field_is(ready, "state", "ready")) /* I2 */
		field_set_text(line, "tone", "note");
	return line;
}

void web_summary_add(json_t *status)
{
	const json_t *folders = json_object_get(status, "folders");
	const json_t *digest = json_object_get(status, "digest");

	label_folders(folders);
	label_folders(json_object_get(status, "unopened"));
	grade_messages(digest, folders);
	field_set(status, "headline", headline(json_object_get(status, "ready"), digest, folders));
}

void web_summary_add_jobs(json_t *status, json_t *take_jobs)
{
	const json_t *shown = json_object_get(status, "headline");
	const bool is_calm = field_is(shown, "tone", "good") || field_is(shown, "tone", "note");

	if (is_calm && any_has(take_jobs, "state", "asking"))
		field_set(status, "headline",
			  label("warning", "A question is waiting for your answer."));
	else if (is_calm && any_has(take_jobs, "state", "failed"))
		field_set(status, "headline", label("warning", "Something needs your attention."));
	field_set(status, "jobs", take_jobs);
}
