// SPDX-License-Identifier: MIT
/* show_originals.c - name the originals that adoptions have left beside a folder */
#include "cli/status/show_originals.h"
#include "base/format.h"
#include "cli/status/digest.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "os/disk.h"
#include "os/field.h"
#include <assert.h>

static struct phrase size_of(const json_t *originals)
{
	return format_bytes(field_number(originals, "bytes"));
}

static bool is_lack_of_space(const json_t *problem)
{
	const enum problem_kind kind = problem_kind_of(problem);

	return kind == PROBLEM_DISK_FULL || kind == PROBLEM_NOT_COPYING ||
	       kind == PROBLEM_LOW_SPACE;
}

/* Return true if a folder has errors, and more free space would end all of them. */
static bool fails_only_for_space(const json_t *problems)
{
	bool fails = false;

	for (size_t i = 0; i < json_array_size(problems); i++) {
		const json_t *problem = json_array_get(problems, i);

		if (!field_is(problem, "severity", "error"))
			continue;
		if (!is_lack_of_space(problem))
			return false;
		fails = true;
	}
	return fails;
}

bool show_originals_may_go(const json_t *folder)
{
	const json_t *safety = json_object_get(folder, "safety");

	assert(json_object_get(folder, "copies_verdict"));
	if (field_flag(safety, "safe"))
		return true;
	/* No folder with a full disk is called safe, although its copies may be complete. */
	if (!fails_only_for_space(json_object_get(folder, "problems")))
		return false;
	if (field_is(folder, "copies_verdict", "not_safe"))
		return false;
	return field_number(safety, "copies") > 0 && field_flag(folder, "has_everything");
}

/* Return true if only files are left that peerfs does not remove, such as old versions. */
static bool are_superseded(const json_t *originals)
{
	const uint64_t count = field_number(originals, "superseded");

	return count > 0 && field_number(originals, "files") <= count;
}

static void add_note(json_t *folder, const json_t *originals)
{
	json_t *p = problem_add(json_object_get(folder, "problems"), PROBLEM_ORIGINALS,
				"the originals in %s take %s", field_text(originals, "source"),
				size_of(originals).text);

	if (are_superseded(originals)) {
		problem_explain(p,
				"They are old versions, or the folder does not have them as they "
				"are. They may be the only copies.");
		digest_make_quiet(p);
		return;
	}
	if (!show_originals_may_go(folder)) {
		problem_explain(p, "Keep them until the folder is safe.");
		digest_make_quiet(p);
		return;
	}
	problem_group(p, "originals that the folders no longer need");
	field_set_number(p, "files", field_number(originals, "files"));
	field_set_number(p, "bytes", field_number(originals, "bytes"));
	field_set_flag(p, "at_least", false);
	fix_offer(p, "To remove those that the folder has, run", FIX_REMOVE_ORIGINALS,
		  field_text(folder, "name"));
}

/* Removing duplicates costs less than any other way to free space, so it comes first.  The
 * originals are those of folder, but the problem may be another folder's. */
static void offer_first(json_t *problem, const json_t *folder, const json_t *originals)
{
	const bool may_go = show_originals_may_go(folder);
	json_t *fixes = json_object_get(problem, "fixes");
	const size_t last = json_array_size(fixes);
	json_auto_t *label = json_sprintf(
		"The originals in %s take %s. To remove those that the folder has%s, run",
		field_text(originals, "source"), size_of(originals).text,
		may_go ? "" : ", although it is not safe");

	if (!label)
		return;
	fix_offer(problem, json_string_value(label),
		  may_go ? FIX_REMOVE_ORIGINALS : FIX_REMOVE_ORIGINALS_BY_FORCE,
		  field_text(folder, "name"));
	if (json_array_insert(fixes, 0, json_array_get(fixes, last)) == 0)
		(void)json_array_remove(fixes, last + 1);
}

void show_originals_offer(const json_t *folder, const json_t *owner)
{
	const json_t *problems = json_object_get(folder, "problems");
	const json_t *list = json_object_get(owner, "originals");

	for (size_t i = 0; i < json_array_size(problems); i++) {
		json_t *problem = json_array_get(problems, i);

		for (size_t k = 0; is_lack_of_space(problem) && k < json_array_size(list); k++) {
			const json_t *originals = json_array_get(list, k);

			if (disk_shares_space(field_text(originals, "source"),
					      field_text(folder, "store")))
				offer_first(problem, owner, originals);
		}
	}
}

void show_originals_diagnose(json_t *folder)
{
	const json_t *list = json_object_get(folder, "originals");

	for (size_t i = 0; i < json_array_size(list); i++)
		add_note(folder, json_array_get(list, i));
	show_originals_offer(folder, folder);
}

void show_originals_on_demand(const json_t *list, const char *folder, bool stays_safe)
{
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *originals = json_array_get(list, i);
		const char *source = field_text(originals, "source");

		if (are_superseded(originals))
			output_warn("the originals in %s still take %s", source,
				    size_of(originals).text);
		else if (stays_safe)
			output_warn("the originals in %s still take %s. To remove them, run: "
				    "peerfs mount %s --remove-originals",
				    source, size_of(originals).text, output_quote(folder));
		else
			output_warn("the originals in %s still take %s. They are the second copy "
				    "until two other computers keep a full copy. Without that, "
				    "\"peerfs mount %s --remove-originals\" needs --force.",
				    source, size_of(originals).text, output_quote(folder));
	}
}

void show_originals_usage(const json_t *answer)
{
	const json_t *originals = json_object_get(answer, "originals");

	for (size_t i = 0; i < json_array_size(originals); i++) {
		const json_t *item = json_array_get(originals, i);

		output_say("  the originals in %s take another %s", field_text(item, "source"),
			   size_of(item).text);
	}
	if (json_array_size(originals))
		output_say("  to remove them, run: peerfs mount %s --remove-originals",
			   output_quote(field_text(answer, "folder")));
}
