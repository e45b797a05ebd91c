// SPDX-License-Identifier: MIT
/* show_doubled.c - name the entries that an adoption has added under a second name */
#include "cli/status/show_doubled.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "os/field.h"

#define PAIRS_SHOWN 20

/* Return a new list of the pairs that are not reported as conflicts. */
static json_t *list_noted(const json_t *folder)
{
	json_t *noted = json_array(), *pair;
	size_t i;

	json_array_foreach(json_object_get(folder, "doubled"), i, pair)
	{
		if (!field_flag(pair, "conflict"))
			(void)json_array_append(noted, pair);
	}
	return noted;
}

void show_doubled_diagnose(json_t *problems, const json_t *folder)
{
	json_auto_t *pairs = list_noted(folder);
	const size_t count = json_array_size(pairs);

	if (!count)
		return;
	json_auto_t *list = json_string("");

	for (size_t i = 0; i < MIN(count, PAIRS_SHOWN); i++)
		wording_append(list, "%s\"%s\" and \"%s\"", i ? "; " : "",
			       field_text(json_array_get(pairs, i), "path"),
			       field_text(json_array_get(pairs, i), "copy"));
	if (count > PAIRS_SHOWN)
		wording_append(list, "; and %s more, which \"peerfs status --json\" lists",
			       format_number(count - PAIRS_SHOWN).text);
	json_t *p = problem_add(
		problems, PROBLEM_DOUBLED, "%s in two versions since an adoption: %s",
		format_count(count, "file or directory exists", "files or directories exist").text,
		list ? json_string_value(list) : "");

	problem_explain(p, "Either version may have work that the other lacks. Compare them, then "
			   "delete or rename one.");
}
