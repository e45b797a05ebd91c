// SPDX-License-Identifier: MIT
/* show_own.c - the questions of "status" about whose computers are */
#include "cli/status/show_own.h"
#include "base/format.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "os/field.h"
#include "os/paths.h"

static void offer_both_answers(json_t *problem, const json_t *computer)
{
	char id[sizeof("id/") + 16];

	(void)snprintf(id, sizeof(id), "id/%.16s", field_text(computer, "device"));
	fix_offer(problem, "If it is yours, and you still have it, run", FIX_OWN_YES, id);
	fix_offer(problem, "If it is somebody else's, or lost, run", FIX_OWN_NO, id);
}

static json_t *describe_cause(const json_t *computer)
{
	const char *folder = field_text(computer, "folder");
	const char *introducer = field_text(computer, "introducer");

	if (field_is(computer, "cause", "removed"))
		return json_sprintf("it was removed from \"%s\"", folder);
	if (field_is(computer, "cause", "self_removed"))
		return json_sprintf("this computer was removed from \"%s\"", folder);
	if (!introducer[0])
		return json_string("the computer that had confirmed it is gone");
	if (field_is(computer, "cause", "withdrawn"))
		return json_sprintf("\"%s\" no longer confirms it", introducer);
	return json_sprintf("only \"%s\" had confirmed it", introducer);
}

static void add_former(json_t *problems, const json_t *computer)
{
	json_auto_t *cause = describe_cause(computer);
	json_t *p = problem_add(
		problems, PROBLEM_OTHER, "\"%s\" no longer counts as your own computer, because %s",
		field_text(computer, "name"), cause ? json_string_value(cause) : "");

	problem_explain(p, "It is invited to no new folders, and gets no new .env file.");
	offer_both_answers(p, computer);
}

static bool has_personal_files(const json_t *folder)
{
	return field_number(json_object_get(folder, "personal_files"), "count") > 0;
}

static void add_unconfirmed(json_t *problems, const json_t *folder, const json_t *computer)
{
	const char *name = field_text(computer, "name");
	const char *path = field_text(json_object_get(folder, "personal_files"), "path");

	if (json_object_get(computer, "must_confirm")) {
		json_t *p = problem_add(problems, PROBLEM_OTHER,
					"%s stays on this computer, because \"%s\" has not "
					"confirmed that both are yours",
					path, name);

		problem_explain(
			p, "If it has, it needs peerfs 0.12.0 or later, and must connect once.");
		problem_fix(p, "Run there", "peerfs own id/%.16s yes",
			    field_text(computer, "must_confirm"));
		return;
	}
	json_t *p = problem_add(
		problems, PROBLEM_OTHER,
		"%s stays on this computer, because nobody has said whose \"%s\" is", path, name);

	problem_explain(
		p, "A new .env is shared only if every computer that reads the folder is yours.");
	offer_both_answers(p, computer);
}

/* Name the files that have stayed personal, although new ones are shared by now. */
static void add_shareable(json_t *problems, const json_t *folder)
{
	const json_t *files = json_object_get(folder, "personal_files");
	const uint64_t count = field_number(files, "count");
	char path[PATHS_ENTRY_MAX];
	json_t *p = problem_add(
		problems, PROBLEM_OTHER,
		"%s on this computer, although only your computers read the folder: %s%s",
		format_count(count, "personal file stays", "personal files stay").text,
		field_text(files, "path"), count > 1 ? ", ..." : "");

	(void)snprintf(path, sizeof(path), "%s/%s", field_text(folder, "mount"),
		       field_text(files, "path"));
	problem_explain(p, "Each save gets a sealed copy until you share the file.");
	fix_offer(p, "To share it", FIX_APPLY_RULES, path);
}

static void add_sharing(json_t *problems)
{
	json_t *p = problem_add(problems, PROBLEM_OTHER,
				"nobody has said whether this computer serves several people");

	problem_explain(p,
			"Until then it acts as if it did. It does not introduce its computers to "
			"each other, "
			"passes no recovery paper on, and seals personal files only for itself.");
	fix_offer(p, "If all computers that it calls its own are one person's, run", FIX_SHARED_NO);
	fix_offer(p, "Otherwise, run", FIX_SHARED_YES);
}

void show_own_diagnose(json_t *problems, const json_t *folder)
{
	const json_t *former = json_object_get(folder, "formerly_own");
	const json_t *unconfirmed = json_object_get(folder, "unconfirmed");

	for (size_t i = 0; i < json_array_size(former); i++)
		add_former(problems, json_array_get(former, i));
	if (field_flag(folder, "sharing_unasked"))
		add_sharing(problems);
	if (!has_personal_files(folder))
		return;
	for (size_t i = 0; i < json_array_size(unconfirmed); i++)
		add_unconfirmed(problems, folder, json_array_get(unconfirmed, i));
	if (json_is_false(json_object_get(folder, "keeps_env_personal")) &&
	    !field_is(folder, "role", "reader"))
		add_shareable(problems, folder);
}

static bool lists(const json_t *computers, const char *id)
{
	for (size_t i = 0; i < json_array_size(computers); i++)
		if (field_is(json_array_get(computers, i), "device", id))
			return true;
	return false;
}

bool show_own_asks_about(const json_t *folder, const char *id)
{
	if (lists(json_object_get(folder, "formerly_own"), id))
		return true;
	return has_personal_files(folder) && lists(json_object_get(folder, "unconfirmed"), id);
}
