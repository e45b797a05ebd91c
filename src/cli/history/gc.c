// SPDX-License-Identifier: MIT
/* gc.c - peerfs gc.  The daemon does the work in many short calls; see daemon/rpc/contents/space.c.
 */
#include "cli/history/gc.h"
#include "base/format.h"
#include "base/values.h"
#include "cli/bucket/bucket_progress.h"
#include "cli/client/client.h"
#include "cli/status/show_space.h"
#include "cli/status/wording.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "cli/term/progress.h"
#include "os/clock.h"
#include "os/field.h"

#define SILENT_WORK_USEC 4000000 /* in addition, for the work of this device */
#define SILENT_WAIT_USEC 1000000 /* a longer wait for other devices is announced */

static json_int_t signed_field(const json_t *object, const char *key)
{
	return json_integer_value(json_object_get(object, key));
}

/* Return the bytes that wait only for connected members.  A real run waits for those. */
static json_int_t awaited_bytes(const json_t *retained)
{
	const json_t *members = json_object_get(retained, "members"), *member;
	size_t i;

	json_array_foreach(members, i, member)
	{
		if (!field_is(member, "why", "behind"))
			return 0;
	}
	return json_array_size(members) ? signed_field(retained, "unacknowledged") : 0;
}

/* Add what this run has done to the state of the checkpoints. */
static void compare_checkpoints(json_t *result)
{
	json_t *now = json_object_get(result, "checkpoints");
	const json_t *before = json_object_get(result, "checkpoints_before");

	field_set_flag(now, "made",
		       before && field_number(now, "latest") > field_number(before, "latest"));
	field_set_flag(now, "log_truncated",
		       before &&
			       field_number(now, "truncated") > field_number(before, "truncated"));
	(void)json_object_del(result, "checkpoints_before");
}

static json_int_t shrinkage(const json_t *result, const char *before, const char *after)
{
	return json_object_get(result, after)
		       ? MAX(signed_field(result, before) - signed_field(result, after), 0)
		       : 0;
}

/* Replace the daemon's counters by the number of bytes that the file system got back. */
static void sum_up(json_t *result, bool dry_run)
{
	static const char *const counters[] = {"returned_before", "returned",      "data_log_freed",
					       "journal_before",  "journal_after", "index_before",
					       "index_after",     "garbage",       "dead"};
	const json_int_t awaited = dry_run ? awaited_bytes(json_object_get(result, "retained")) : 0;
	const json_int_t erased = signed_field(result, "garbage") + awaited;
	const json_int_t packs = dry_run ? erased + signed_field(result, "dead")
					 : signed_field(result, "returned") -
						   signed_field(result, "returned_before");
	const json_int_t freed = MAX(packs, 0) + signed_field(result, "data_log_freed") +
				 shrinkage(result, "journal_before", "journal_after") +
				 shrinkage(result, "index_before", "index_after");

	compare_checkpoints(result);
	for (size_t i = 0; i < ARRAY_LEN(counters); i++)
		(void)json_object_del(result, counters[i]);
	field_set_signed(result, "freed", freed);
	field_set_signed(result, "erased", erased);
	field_set_signed(result, "awaited", awaited);
	field_set_flag(result, "dry_run", dry_run);
}

/* Merge the answer to one call into the result.  A real run can have two rounds. */
static void merge(json_t *result, json_t *answer, bool dry_run, bool force)
{
	static const char *const sums[] = {"versions", "garbage"};
	static const char *const erased[] = {"last_readable", "held_versions"};

	for (size_t i = 0; i < ARRAY_LEN(sums) && !dry_run; i++)
		field_set_signed(answer, sums[i],
				 signed_field(result, sums[i]) + signed_field(answer, sums[i]));
	for (size_t i = 0; i < ARRAY_LEN(erased) && force; i++)
		if (field_number(answer, erased[i]) < field_number(result, erased[i]))
			(void)json_object_del(answer, erased[i]);
	(void)json_object_del(result, "next");
	(void)json_object_del(result, "waits_for");
	(void)json_object_update(result, answer);
}

/* Say on standard error which devices the daemon waits for. */
static void announce_wait(const json_t *result)
{
	const json_t *member;
	size_t i;

	if (field_is(result, "waits_for", "checkpoint")) {
		(void)fputs("waiting for the computers to verify a checkpoint\n", stderr);
		return;
	}
	if (field_is(result, "waits_for", "truncation")) {
		(void)fputs("working on the checkpoint and the log of changes\n", stderr);
		return;
	}
	if (field_is(result, "waits_for", "lists")) {
		(void)fputs("waiting for the computers to list the contents that are in use\n",
			    stderr);
		return;
	}
	json_array_foreach(json_object_get(json_object_get(result, "retained"), "members"), i,
			   member)
	{
		if (!field_is(member, "why", "behind"))
			continue;
		(void)fputs("waiting up to 30 seconds for ", stderr);
		output_escaped(stderr, bytes_text(wording_member(member)));
		(void)fputs(" to confirm the latest changes\n", stderr);
	}
}

static enum exits collect(json_t *result, int64_t older_than_ms, bool dry_run, bool force)
{
	struct progress bar = progress_start("Freeing");
	uint64_t announce_usec = clock_usec() + SILENT_WAIT_USEC;
	enum exits x;

	do {
		json_t *answer;

		x = client_once(false, "gc",
				json_pack("{s:s, s:I, s:b, s:b, s:O*}", "name",
					  field_text(result, "name"), "older_than_ms",
					  (json_int_t)older_than_ms, "dry_run", dry_run, "force",
					  force, "next", json_object_get(result, "next")),
				&answer);
		if (x)
			break;
		merge(result, answer, dry_run, force);
		json_decref(answer);
		const uint64_t grace_usec =
			field_is(result, "waits_for", "truncation") ? SILENT_WORK_USEC : 0;

		if (field_text(result, "waits_for")[0] &&
		    clock_usec() - grace_usec >= announce_usec) {
			progress_end(&bar);
			announce_wait(result);
			announce_usec = UINT64_MAX;
		}
		bar.bytes = (uint64_t)MAX(signed_field(result, "returned") -
						  signed_field(result, "returned_before"),
					  0);
		progress_draw(&bar);
	} while (json_object_get(result, "next"));
	progress_end(&bar);
	sum_up(result, dry_run);
	return x;
}

/* Return true if a run has found expired versions whose replacements have not arrived. */
static bool needs_force(const json_t *result)
{
	return field_number(result, "last_readable") || field_number(result, "held_versions");
}

/* Warn of those versions.  action says what gc does with them. */
static void warn_of_undelivered(const json_t *result, const char *action)
{
	const uint64_t files = field_number(result, "last_readable");
	const uint64_t versions = field_number(result, "held_versions");

	if (files)
		output_warn("gc %s the last readable version of %s in \"%s\". The current version "
			    "is neither here nor on a connected computer with a full copy.",
			    action, format_count(files, "file", "files").text,
			    field_text(result, "name"));
	if (versions)
		output_warn("gc %s %s in \"%s\" whose replacement may have reached no full copy.",
			    action,
			    format_count(versions, "deleted or replaced version",
					 "deleted or replaced versions")
				    .text,
			    field_text(result, "name"));
}

/* Set *ret_force if there are such versions, and the user gives them up. */
static enum exits ask_before_erasing(const char *name, int64_t older_than_ms, bool *ret_force)
{
	json_auto_t *plan = json_pack("{s:s}", "name", name);
	const enum exits x = collect(plan, older_than_ms, true, false);

	if (x || !needs_force(plan))
		return x;
	warn_of_undelivered(plan, "would erase");
	*ret_force = confirm("Erase anyway?");
	if (*ret_force)
		return EXIT_DONE;
	return client_fail(EXIT_LAST_COPY,
			   "nothing was erased in \"%s\". The replacements arrive when their "
			   "computers are connected, and a full copy has space for them. If a "
			   "computer is gone for good, run: peerfs restore --unreadable %s",
			   name, output_quote(name));
}

/* History within its retention time is not asked for, so it is no failure that it stays. */
static enum exits outcome(json_t *result, bool has_spared)
{
	static const char *const reasons[] = {"unacknowledged", "unread", "unreadable",
					      "mass_changes"};
	const json_t *retained = json_object_get(result, "retained");
	const char *name = field_text(result, "name");
	bool blocked = json_array_size(json_object_get(retained, "members")) ||
		       field_flag(retained, "needs_admin");

	if (field_flag(result, "dry_run"))
		return EXIT_DONE;
	if (field_flag(result, "disk_full"))
		return client_fail(EXIT_NO_SPACE,
				   "the disk of \"%s\" is still full. Run: peerfs status %s", name,
				   output_quote(name));
	const json_t *bucket = bucket_progress_add(result, name);

	if (bucket_progress_warn_skipped(bucket))
		blocked = true;
	else
		bucket_progress_warn_retained(bucket);
	if (has_spared)
		return client_fail(
			EXIT_PARTLY,
			"some old versions of \"%s\" were kept, because their replacements have "
			"not arrived. To see what they wait for, run: peerfs status %s",
			name, output_quote(name));
	for (size_t i = 0; i < ARRAY_LEN(reasons); i++)
		blocked |= field_number(retained, reasons[i]) > 0;
	return blocked ? client_fail(EXIT_PARTLY, "some old versions of \"%s\" cannot be freed yet",
				     name)
		       : EXIT_DONE;
}

/* Ask about all folders before any is collected.  Remove those that must be left alone from names,
 * and add those whose versions the user gives up to the object agreed. */
static enum exits ask_about_folders(json_t *names, int64_t older_than_ms, json_t *agreed)
{
	enum exits worst = EXIT_DONE;

	for (size_t i = 0; i < json_array_size(names);) {
		const char *name = json_string_value(json_array_get(names, i));
		bool has_agreed = false;
		const enum exits x = ask_before_erasing(name, older_than_ms, &has_agreed);

		field_set_flag(agreed, name, has_agreed);
		worst = worst ? worst : x;
		if (x)
			(void)json_array_remove(names, i);
		else
			i++;
	}
	if (worst && confirm_has_ended())
		(void)json_array_clear(names);
	return worst;
}

/* Collect the folder that result names, and add the result to a list. */
static enum exits run_folder(json_t *result, json_t *list, int64_t older_than_ms, bool dry_run,
			     bool force, bool has_agreed)
{
	const bool has_age = older_than_ms >= 0;
	const enum exits x = collect(result, older_than_ms, dry_run, force || has_agreed);

	if (x)
		return x;
	const bool has_spared = has_age && !force && !has_agreed && needs_force(result);

	if (force)
		warn_of_undelivered(result, dry_run ? "would erase" : "has given up");
	if (has_spared)
		warn_of_undelivered(result, "keeps");
	(void)json_array_append(list, result);
	if (!output_is_json())
		show_space_collected(result, has_age);
	return outcome(result, has_spared);
}

enum exits gc_run(const char *folder, const char *older_than, bool dry_run, bool force)
{
	uint64_t ms = 0;
	const char *why;
	json_t *names, *name;
	size_t i;

	if (older_than && !values_duration(older_than, VALUES_NO_UNIT, &ms, &why))
		return client_fail(EXIT_USAGE, "invalid --older-than \"%s\": %s", older_than, why);
	enum exits worst = client_folders(folder, &names);

	if (worst)
		return worst;
	json_auto_t *all = json_pack("{s:[]}", "folders"), *agreed = json_object();
	const int64_t older_than_ms = older_than ? (int64_t)MIN(ms, INT64_MAX / 2) : -1;

	if (older_than && !dry_run && !force && confirm_is_typed())
		worst = ask_about_folders(names, older_than_ms, agreed);
	json_array_foreach(names, i, name)
	{
		json_t *result = json_pack("{s:O}", "name", name);
		const enum exits x =
			run_folder(result, json_object_get(all, "folders"), older_than_ms, dry_run,
				   force, field_flag(agreed, json_string_value(name)));

		json_decref(result);
		worst = worst ? worst : x;
	}
	if (output_is_json())
		output_document(all);
	json_decref(names);
	return worst;
}

/* Return true if a relative path goes above the directory in which it starts. */
static bool leads_outside(const char *path)
{
	size_t depth = 0;

	while (*path) {
		const size_t len = strcspn(path, "/");

		if (len == 2 && strncmp(path, "..", len) == 0) {
			if (!depth)
				return true;
			depth--;
		} else if (len != 1 || *path != '.') {
			depth++;
		}
		path += len + strspn(path + len, "/");
	}
	return false;
}

enum exits gc_discard_edit(const char *folder, const char *path)
{
	json_t *names;

	if (path[0] == '/' || leads_outside(path))
		return client_fail(
			EXIT_USAGE,
			"cannot discard the edit of %s: the path %s. Give it relative to "
			"the top of the folder, as peerfs status shows it",
			output_quote(path),
			path[0] == '/' ? "is absolute" : "leads outside the folder");
	enum exits x = client_folders(folder, &names);

	if (x)
		return x;
	json_t *request = json_pack("{s:O}", "name", json_array_get(names, 0));

	json_decref(names);
	client_path(request, "path", path);
	x = client_once(false, "discard_edit", request, NULL);
	if (x)
		return x;
	output_say("discarded the edit of %s", output_quote(path));
	return gc_run(folder, NULL, false, false);
}
