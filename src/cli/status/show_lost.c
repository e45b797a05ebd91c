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

json_t *show_lost_describe(const json_t *answer, const json_t *paths, uint64_t count)
{
	const size_t listed = json_array_size(paths);
	json_auto_t *deletions = listed ? show_lost_describe_deletions(answer) : NULL;
	json_t *text = deletions ? json_string("Not readable here:") : NULL;

	if (!text)
		return NULL;
	for (size_t i = 0; i < listed; i++)
		wording_append(text, "%s %s", i ? "," : "",
			       output_quote(field_text(json_array_get(paths, i), "path")));
	append_rest(text, count, listed);
	wording_append(text, ". ");
	if (json_string_length(deletions)) /* I1 */
		wording_append(text, "%s ", json_string_value(deletions));
	wording_append(text, "If no member has a file, copy it from the device that wrote it, or "
			     "invite that device again if it was retired. Otherwise restore an "
			     "earlier version, if there is one, or remove the file.");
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
