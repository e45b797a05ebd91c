// SPDX-License-Identifier: MIT
/* show_dropped.c - see show_dropped.h */
#include "cli/status/show_dropped.h"
#include "base/cleanup.h"
#include "base/text.h"
#include "cli/client/client.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "os/field.h"
#include "store/aside.h"
#include "store/dropped.h"

#define ADVICE "Copy the files in again, for example from the backup."

void show_dropped_diagnose(json_t *problems, const json_t *facts)
{
	const json_t *dropped = json_object_get(facts, "dropped");
	const json_t *paths = json_object_get(dropped, "paths");
	const uint64_t count = field_number(dropped, "count");
	const char *list = field_text(dropped, "list");

	if (!count)
		return;
	json_auto_t *names = json_string("");
	json_t *p = problem_add(problems, PROBLEM_SAVED_EDITS,
				"the last changes of %s %s were lost when the store was replaced",
				format_number(count).text, count == 1 ? "file" : "files");

	for (size_t i = 0; i < json_array_size(paths); i++)
		wording_append(names, "%s%s", i ? ", " : "",
			       output_quote(field_text(json_array_get(paths, i), "path")));
	if (count > json_array_size(paths)) {
		wording_append(names, " and others");
		problem_fix(p, "To list them all", "less %s", output_quote(list));
	}
	problem_explain(p, "Missing or outdated: %s. " ADVICE,
			names ? json_string_value(names) : "");
	problem_fix(p, "When that is done, run", "rm %s", output_quote(list));
}

/* Name the new files of one folder.  Returns false if there are none. */
static bool name_new_files(const json_t *folder)
{
	const uint64_t known = field_number(json_object_get(folder, "dropped"), "count");
	auto_free char *lines = dropped_read(field_text(folder, "store"));
	struct bytes rest = bytes_text(lines ? lines : ""), line;
	uint64_t count = 0;

	while (text_next_line(&rest, &line))
		if (++count > known)
			output_warn("not saved in \"%s\": %.*s", field_text(folder, "name"),
				    (int)line.len, (const char *)line.at);
	return count > known;
}

enum exits show_dropped_since(const json_t *status)
{
	const json_t *folders = json_object_get(status, "folders");
	bool has_any = false;

	for (size_t i = 0; i < json_array_size(folders); i++)
		has_any |= name_new_files(json_array_get(folders, i));
	if (!has_any)
		return EXIT_DONE;
	return client_fail(EXIT_PARTLY,
			   "the last changes of these files are lost, because the store was "
			   "replaced before another computer had them. " ADVICE);
}
