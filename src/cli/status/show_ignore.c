// SPDX-License-Identifier: MIT
/* show_ignore.c - see show_ignore.h */
#include "cli/status/show_ignore.h"
#include "base/format.h"
#include "base/wr.h"
#include "cli/status/problem.h"
#include "os/field.h"
#include "os/paths.h"

static void check_action(json_t *problems, const json_t *folder, const char *action,
			 const char *one, const char *many)
{
	const json_t *found = json_object_get(folder, "ignore_mismatches"), *entry;
	const uint64_t count = field_number(found, action);
	struct wr names = {0};
	size_t i, named = 0;

	if (!count)
		return;
	json_array_foreach(json_object_get(found, "entries"), i, entry)
	{
		if (!field_is(entry, "action", action))
			continue;
		wr_bytes(&names, bytes_text(named++ ? ", " : ": "));
		wr_bytes(&names, bytes_text(field_text(entry, "path")));
	}
	json_t *p =
		problem_add(problems, PROBLEM_IGNORE_MISMATCH, "%s %s%.*s%s",
			    format_count(count, "entry is", "entries are").text,
			    count == 1 ? one : many, (int)names.len,
			    names.at ? (const char *)names.at : "", named < count ? ", ..." : "");

	wr_fini(&names);
	if (field_is(folder, "role", "reader"))
		problem_make_note(p);
	else
		problem_fix(p, "Change the rules, or run", "peerfs ignore apply %s",
			    output_quote(field_text(folder, "mount")));
}

void show_ignore_diagnose(json_t *problems, const json_t *folder)
{
	const json_t *found = json_object_get(folder, "ignore_mismatches"), *entry;
	const char *mount = field_text(folder, "mount"), *last = "";
	char path[PATHS_ENTRY_MAX];
	json_t *p;
	size_t i;

	json_array_foreach(json_object_get(found, "entries"), i, entry)
	{
		if (!field_text(entry, "repository")[0] || field_is(entry, "repository", last))
			continue;
		last = field_text(entry, "repository");
		p = problem_add(problems, PROBLEM_SPLIT_REPOSITORY,
				"the repository %s is partly ignored", last);
		problem_explain(p, "Other devices lack some of its files. Do not use it there "
				   "until it is repaired.");
		(void)snprintf(path, sizeof(path), "%s/%s", mount, last);
		problem_fix(p, "Run", "peerfs ignore apply %s", output_quote(path));
	}
	check_action(problems, folder, "share", "on this device only, although no rule ignores it",
		     "on this device only, although no rule ignores them");
	check_action(problems, folder, "unshare", "shared, although a rule ignores it",
		     "shared, although a rule ignores them");
	if (!found || field_flag(found, "complete"))
		return;
	p = problem_add(problems, PROBLEM_IGNORE_UNCHECKED,
			"not all entries have been compared with the ignore rules yet");
	problem_fix(p, "To do that now", "peerfs ignore apply --dry-run %s", output_quote(mount));
}
