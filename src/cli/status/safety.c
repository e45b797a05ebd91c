// SPDX-License-Identifier: MIT
/*
 * safety.c - say which files no keeper has, and where those files are
 *
 * The daemon sorts these files into classes; see rpc/survey.h.  An older daemon sends only the
 * total, so nothing is said then about where they are.
 */
#include "cli/status/safety.h"
#include "cli/client/field.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "codec/manifest.h"

static const struct {
	const char *key;
	enum problem_kind kind;
	const char *singular, *plural; /* what follows "is" and "are" */
	const char *detail;
} classes[] = {
	{"no_holder", PROBLEM_NO_HOLDER, "not on this device, and its author has left",
	 "not on this device, and their authors have left",
	 "No member is known to have the contents, unless it has read or pinned them."},
	{"this_device_only", PROBLEM_THIS_DEVICE_ONLY, "on this device only", "on this device only",
	 "No other copy is known. Devices do not report what they have read or pinned."},
	{"also_elsewhere", PROBLEM_NO_KEEPER, "also on other devices, but no keeper has it",
	 "also on other devices, but no keeper has them",
	 "A large file is assumed to be on the device that wrote it."},
	{"unknown", PROBLEM_NO_KEEPER,
	 "on this device and no keeper has it; other copies are unknown",
	 "on this device and no keeper has them; other copies are unknown", NULL},
	{"not_here", PROBLEM_NO_KEEPER, "not on this device, and no keeper has it",
	 "not on this device, and no keeper has them", NULL},
	{"kept_here", PROBLEM_ONLY_KEEPER, "kept by this device and no other keeper",
	 "kept by this device and no other keeper", "Other devices may evict their copies."},
};

static const char *class_text(size_t index, const json_t *sum)
{
	return field_number(sum, "files") == 1 ? classes[index].singular : classes[index].plural;
}

static void offer_keeper(json_t *problem, const json_t *folder)
{
	const char *name = output_quote(field_text(folder, "name"));

	if (field_number(folder, "members") < 2) {
		problem_fix(problem, "To add a second device", "peerfs invite %s", name);
		problem_fix(problem, "Then run on that device", "peerfs keep %s all", name);
		return;
	}
	problem_fix(problem, "On another device with enough space, run", "peerfs keep %s all",
		    name);
}

static void offer_fixes(json_t *problem, const json_t *folder)
{
	const json_t *safety = json_object_get(folder, "safety");
	const char *name = field_text(folder, "name");

	if (problem_kind_of(problem) == PROBLEM_NO_HOLDER) {
		problem_fix(problem, "To ask the connected members", "peerfs fetch %s",
			    output_quote(name));
		return;
	}
	if (!field_flag(safety, "whole"))
		problem_fix(problem, "To check every file", "peerfs du %s", output_quote(name));
	if (field_number(safety, "keepers"))
		problem_fix(problem, "To wait for a keeper", "peerfs wait %s --copies 1",
			    output_quote(name));
	if (!field_number(safety, "keepers") || field_flag(safety, "needs_keeper"))
		offer_keeper(problem, folder);
}

json_t *safety_describe_lost(const json_t *paths, uint64_t count)
{
	const size_t listed = json_array_size(paths);

	if (!listed)
		return NULL;
	json_t *names = json_string("");

	for (size_t i = 0; names && i < listed; i++) {
		json_t *longer =
			json_sprintf("%s%s%s", json_string_value(names), i ? ", " : "",
				     output_quote(field_text(json_array_get(paths, i), "path")));

		json_decref(names);
		names = longer;
	}
	const bool has_more = count > listed;
	json_t *text =
		!names ? NULL
		       : json_sprintf("Not readable here: %s%s%s%s. If no member has a "
				      "file, copy it from the device that wrote it, or invite that "
				      "device again if it was retired. Otherwise restore an "
				      "earlier version, if there is one, or remove the file.",
				      json_string_value(names), has_more ? " and " : "",
				      has_more ? format_number(count - listed).text : "",
				      has_more ? " more" : "");

	json_decref(names);
	return text;
}

static void name_lost_files(json_t *problem, const json_t *safety, uint64_t count)
{
	json_t *text = safety_describe_lost(json_object_get(safety, "no_holder_paths"), count);
	const char *detail = field_text(problem, "detail");

	if (text)
		problem_explain(problem, "%s%s%s", detail, detail[0] ? " " : "",
				json_string_value(text));
	json_decref(text);
}

/* Add one problem for each class that has files.  Returns true if there is any. */
static bool check_classes(json_t *problems, const json_t *folder)
{
	const json_t *safety = json_object_get(folder, "safety");
	bool any = false;

	for (size_t i = 0; i < ARRAY_LEN(classes); i++) {
		const json_t *sum =
			json_object_get(json_object_get(safety, "unkept"), classes[i].key);

		if (!field_number(sum, "files"))
			continue;
		json_t *p = problem_add(problems, classes[i].kind, "%s%s %s",
					field_flag(safety, "whole") ? "" : "at least ",
					wording_files(sum, "is", "are").text, class_text(i, sum));

		/* The details are about large files that other members may have. */
		if (classes[i].detail && field_number(folder, "members") > 1 &&
		    field_number(sum, "bytes") > INLINE_BYTES_MAX)
			problem_explain(p, "%s", classes[i].detail);
		if (classes[i].kind == PROBLEM_NO_HOLDER)
			name_lost_files(p, safety, field_number(sum, "files"));
		offer_fixes(p, folder);
		any = true;
	}
	return any;
}

/* Add a problem for a folder that is not safe although no class has files.  Returns it, or NULL. */
static json_t *check_rest(json_t *problems, const json_t *folder)
{
	const json_t *safety = json_object_get(folder, "safety");
	const uint64_t files = field_number(safety, "only_here_files");

	if (files)
		return problem_add(problems, PROBLEM_NO_KEEPER, "no other keeper has %s%s (%s)",
				   field_flag(safety, "whole") ? "" : "at least ",
				   format_count(files, "file", "files").text,
				   format_bytes(field_number(safety, "only_here_bytes")).text);
	if (!field_flag(safety, "whole"))
		return problem_add(problems, PROBLEM_NO_KEEPER,
				   "not all files are known to be on a keeper");
	if (field_number(safety, "keepers"))
		return problem_add(problems, PROBLEM_NO_KEEPER,
				   "no keeper has confirmed the latest changes");
	if (field_number(folder, "files") && !field_flag(folder, "keeps"))
		return problem_add(problems, PROBLEM_NO_KEEPER, "the folder has no keeper");
	return NULL;
}

static void check_databases(json_t *problems, const json_t *folder)
{
	const json_t *databases = json_object_get(folder, "databases");

	for (size_t i = 0; i < json_array_size(databases); i++) {
		const json_t *database = json_array_get(databases, i);

		if (field_is(database, "state", "published"))
			continue;
		json_t *p = problem_add(problems, PROBLEM_THIS_DEVICE_ONLY,
					"the latest SQLite commits in %s are only on this device",
					field_text(database, "path"));

		if (field_is(database, "state", "stuck"))
			problem_explain(p, "peerfs cannot apply its journal. Open the database "
					   "with its program, and close it.");
		else
			problem_fix(p, "To send them now", "peerfs wait %s --pushed",
				    output_quote(field_text(folder, "name")));
	}
}

void safety_check_folder(json_t *problems, const json_t *folder)
{
	const json_t *safety = json_object_get(folder, "safety");
	const uint64_t copies = field_number(safety, "copies");
	const uint64_t wanted = field_number(safety, "copies_wanted");
	json_t *p;

	if (!safety || field_is(folder, "role", "helper"))
		return;
	check_databases(problems, folder);
	if (copies && copies + field_flag(folder, "keeps") >= wanted)
		return;
	if (copies) {
		p = problem_add(
			problems, PROBLEM_FEW_KEEPERS,
			"the folder should have %s, but only %s everything",
			format_count(wanted, "keeper", "keepers").text,
			format_count(copies + field_flag(folder, "keeps"), "has", "have").text);
		offer_keeper(p, folder);
		return;
	}
	if (check_classes(problems, folder))
		return;
	p = check_rest(problems, folder);
	if (p)
		offer_fixes(p, folder);
}

void safety_print(const json_t *answer, const char *indent)
{
	const json_t *unkept = json_object_get(answer, "unkept");
	const json_t *total = json_object_get(answer, "only_here");

	if (!unkept && field_number(total, "files"))
		output_say("%s%s not on any other keeper", indent,
			   wording_files(total, "is", "are").text);
	for (size_t i = 0; i < ARRAY_LEN(classes); i++) {
		const json_t *sum = json_object_get(unkept, classes[i].key);

		if (!field_number(sum, "files"))
			continue;
		if (field_is(answer, "type", "file"))
			output_say("%sit is %s", indent, classes[i].singular);
		else
			output_say("%s%s %s", indent, wording_files(sum, "is", "are").text,
				   class_text(i, sum));
	}
}
