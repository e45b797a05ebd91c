// SPDX-License-Identifier: MIT
/*
 * show_lost.c - advice about files that were lost with a device
 *
 * I1  The deletions from which a file may be restored come before the advice to remove it.
 */
#include "cli/status/show_lost.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "os/field.h"

#define RESTORES_MAX 3 /* commands for one device */

static void append_rest(json_t *text, uint64_t count, size_t listed)
{
	if (count > listed)
		wording_append(text, " and %s more", format_number(count - listed).text);
}

static bool has_deleted_nothing(const json_t *author)
{
	return !field_number(author, "count") && field_flag(author, "complete");
}

static void append_deletions(json_t *text, const json_t *author)
{
	const json_t *deletions = json_object_get(author, "deletions"), *deletion;
	size_t i;

	if (has_deleted_nothing(author))
		return;
	wording_append(text,
		       "%sIf %s had moved the files, their originals are among its last deletions",
		       json_string_length(text) ? " " : "", field_text(author, "name"));
	json_array_foreach(deletions, i, deletion)
	{
		wording_append(text, "%s %s%s (in \"%s\")", i ? "," : ":",
			       output_quote(field_text(deletion, "path")),
			       field_is(deletion, "type", "dir") ? "/" : "",
			       field_text(deletion, "folder"));
	}
	append_rest(text, field_number(author, "count"), i);
	wording_append(text, ".");
}

json_t *show_lost_describe_deletions(const json_t *answer)
{
	const json_t *authors = json_object_get(answer, "last_deletions");
	json_t *text = json_string("");

	for (size_t i = 0; text && i < json_array_size(authors); i++)
		append_deletions(text, json_array_get(authors, i));
	return text;
}

static json_t *describe_files(const json_t *paths, uint64_t count)
{
	json_t *text = json_string("Not readable here:");

	for (size_t i = 0; i < json_array_size(paths); i++)
		wording_append(text, "%s %s", i ? "," : "",
			       output_quote(field_text(json_array_get(paths, i), "path")));
	append_rest(text, count, json_array_size(paths));
	wording_append(text, ".");
	return text;
}

bool show_lost_may_restore(const json_t *answer)
{
	return !json_is_false(json_object_get(answer, "restorable"));
}

static void append_last_step(json_t *text, const json_t *safety)
{
	const char *repository = field_text(safety, "git_directory");

	if (show_lost_may_restore(safety)) {
		wording_append(text, " Otherwise restore an earlier version, or if there is none, "
				     "remove the file.");
		return;
	}
	wording_append(text, " No earlier version can be restored, so otherwise remove the file.");
	if (repository[0])
		wording_append(text, " Instead of removing git's objects, replace %s with %s.",
			       output_quote(repository),
			       field_text(safety, "git_command")[0]
				       ? "its last complete state, which lacks the later commits"
				       : "that of a new clone");
}

json_t *show_lost_describe(const json_t *safety, uint64_t count)
{
	const json_t *paths = json_object_get(safety, "no_holder_paths");
	json_t *text = json_array_size(paths) ? describe_files(paths, count) : NULL;
	json_auto_t *deletions = show_lost_describe_deletions(safety);

	if (!text)
		return NULL;
	if (json_string_length(deletions)) /* I1 */
		wording_append(text, " %s", json_string_value(deletions));
	wording_append(text, " If the computer that wrote a file turns up, copy the file from it, "
			     "or invite that computer again if it was retired.");
	append_last_step(text, safety);
	return text;
}

static void offer_for_author(json_t *problem, const json_t *author)
{
	const json_t *deletions = json_object_get(author, "deletions");
	char label[160];

	if (has_deleted_nothing(author))
		return;
	for (size_t i = 0; i < MIN(json_array_size(deletions), (size_t)RESTORES_MAX); i++) {
		const json_t *deletion = json_array_get(deletions, i);

		if (!field_flag(deletion, "same_name"))
			break;
		if (json_object_get(deletion, "path_hex")) /* The text is not its real name. */
			continue;
		fix_offer(problem, "To bring back the original", FIX_UNDELETE,
			  field_text(deletion, "path"));
	}
	(void)snprintf(label, sizeof(label), "To list all last changes of %s",
		       field_text(author, "name"));
	problem_fix(problem, label, "peerfs changes --device id/%.16s --since %s",
		    field_text(author, "device"),
		    output_quote(wording_time(field_number(author, "since_ms")).text));
}

void show_lost_offer_fixes(json_t *problem, const json_t *answer)
{
	const json_t *authors = json_object_get(answer, "last_deletions");

	for (size_t i = 0; i < json_array_size(authors); i++)
		offer_for_author(problem, json_array_get(authors, i));
}

void show_lost_print_fixes(const json_t *answer, const char *indent)
{
	json_auto_t *problem = json_pack("{s:[]}", "fixes");
	const json_t *fix;
	size_t i;

	show_lost_offer_fixes(problem, answer);
	json_array_foreach(json_object_get(problem, "fixes"), i, fix)
	{
		output_say("%s%s: %s", indent, field_text(fix, "text"), field_text(fix, "command"));
	}
}

void show_lost_print_stranded(const json_t *folder)
{
	const json_t *paths = json_object_get(folder, "stranded_paths");

	if (!json_array_size(paths))
		return;
	json_auto_t *files = describe_files(paths, field_number(folder, "stranded_files"));
	json_auto_t *deletions = show_lost_describe_deletions(folder);

	if (files)
		problem_print_wrapped(4, json_string_value(files));
	if (json_string_length(deletions))
		problem_print_wrapped(4, json_string_value(deletions));
	show_lost_print_fixes(folder, "    ");
	if (!field_is(folder, "former_role", "helper"))
		output_say("    If you still have that computer, copy the files from it.");
	if (field_number(folder, "connected"))
		output_say("    To ask the connected computers: peerfs fetch %s",
			   output_quote(field_text(folder, "name")));
	output_say("    To see what else can be done: peerfs status %s",
		   output_quote(field_text(folder, "name")));
}
