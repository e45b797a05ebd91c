// SPDX-License-Identifier: MIT
/*
 * absence.c - see absence.h
 *
 * Both problems carry their facts, and are worded from those alone, so that one message can cover
 * many folders and keepers.  A keeper's promise stands while it is in contact, so the time of the
 * last contact is that of the last confirmation.
 */
#include "cli/status/absence.h"
#include "base/duration.h"
#include "cli/status/causes.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "os/clock.h"
#include "os/field.h"

#define OFFLINE_TEXT "no other computer is connected"

bool absence_is_total(const json_t *folder)
{
	return field_number(folder, "members") > 1 && !field_number(folder, "connected");
}

static bool has_failed(const json_t *keeper)
{
	return field_flag(keeper, "replaced") || field_is(keeper, "store_problem", "gone") ||
	       field_is(keeper, "store_problem", "disk_failed") ||
	       field_is(keeper, "store_problem", "stopped");
}

bool absence_has_lapsed(const json_t *member)
{
	return field_flag(member, "silent") && !has_failed(member);
}

bool absence_any_lapsed(const json_t *members)
{
	for (size_t i = 0; i < json_array_size(members); i++)
		if (absence_has_lapsed(json_array_get(members, i)))
			return true;
	return false;
}

/* ---- wording ---- */

static struct phrase minute_of(const json_t *contact)
{
	return wording_moment(field_number(contact, "contact_ms"));
}

/* Append "a, b and c" to a string, or with times "a TIME, b and c TIME". */
static void append_keepers(json_t *text, const json_t *keepers, bool with_times)
{
	const size_t count = json_array_size(keepers);

	for (size_t i = 0; i < count; i++) {
		const json_t *keeper = json_array_get(keepers, i);
		const json_t *next = json_array_get(keepers, i + 1);

		if (i)
			wording_append(text, next ? ", " : " and ");
		wording_append(text, "%s", wording_member(keeper));
		if (!with_times)
			continue;
		if (!next || strcmp(minute_of(keeper).text, minute_of(next).text) != 0)
			wording_append(text, " %s", minute_of(keeper).text);
	}
}

static void word_silent(json_t *problem)
{
	const json_t *keepers = json_object_get(problem, "keepers");
	const bool is_one = json_array_size(keepers) == 1;
	json_t *text = json_string(is_one ? "the full copy on " : "the full copies on ");

	append_keepers(text, keepers, false);
	wording_append(text,
		       " %s not been reachable for a week or more; files were last confirmed by ",
		       is_one ? "has" : "have");
	append_keepers(text, keepers, true);
	field_set(problem, "text", text);
	problem_explain(problem, "Those copies count again after the next contact.");
}

static void append_confirmed(json_t *text, const json_t *problem)
{
	const json_t *keepers = json_object_get(problem, "keepers");
	const uint64_t unkept = field_number(problem, "unkept_files");

	if (!json_array_size(keepers))
		return;
	if (!json_object_get(problem, "unkept_files"))
		wording_append(text, "Files were");
	else if (unkept)
		wording_append(text, "The full copies had all except %s,",
			       format_count(unkept, "file", "files").text);
	else
		wording_append(text, "The full copies had every file,");
	wording_append(text, " last confirmed by ");
	append_keepers(text, keepers, true);
	wording_append(text, ". ");
}

static void word_offline(json_t *problem)
{
	json_t *text = json_string(OFFLINE_TEXT), *detail = json_string("");

	if (field_number(problem, "contact_ms"))
		wording_append(text, "; last contact %s", minute_of(problem).text);
	append_confirmed(detail, problem);
	wording_append(detail, "Only the contents on this computer%s can be read.",
		       field_flag(problem, "has_bucket") ? " and in its bucket" : "");
	field_set(problem, "text", text);
	field_set(problem, "detail", detail);
}

/* ---- facts ---- */

/* Insert a keeper by its name.  Of two times, the earlier one holds for both folders. */
static void add_keeper(json_t *problem, const json_t *keeper)
{
	const uint64_t ms = field_number(keeper, "contact_ms");
	json_t *keepers = json_object_get(problem, "keepers");
	size_t at = 0;

	for (size_t i = 0; i < json_array_size(keepers); i++) {
		json_t *known = json_array_get(keepers, i);

		if (field_is(known, "device", field_text(keeper, "device"))) {
			field_set_number(known, "contact_ms",
					 MIN(ms, field_number(known, "contact_ms")));
			return;
		}
		at += strcmp(wording_member(known), wording_member(keeper)) <= 0;
	}
	(void)json_array_insert_new(keepers, at,
				    json_pack("{s:s, s:s, s:I}", "name", field_text(keeper, "name"),
					      "device", field_text(keeper, "device"), "contact_ms",
					      (json_int_t)ms));
}

static void note_contact(json_t *problem, uint64_t ms)
{
	if (ms > (uint64_t)clock_wall_ms() + MINUTE_MS) /* The clock has gone back since. */
		return;
	field_set_number(problem, "contact_ms", MAX(ms, field_number(problem, "contact_ms")));
}

/* Record how many files no other keeper has ever confirmed, if the census knows that. */
static void count_unkept(json_t *problem, const json_t *folder)
{
	const json_t *safety = json_object_get(folder, "safety"), *sum;
	json_t *classes = json_object_get(safety, "unkept");
	uint64_t files = 0;
	const char *key;

	if (field_is(folder, "role", "helper")) /* A helper has no tree. */
		return;
	if (!classes || !field_flag(safety, "whole") || field_flag(safety, "outdated"))
		return;
	json_object_foreach(classes, key, sum)
	{
		if (strcmp(key, "unconfirmed") != 0 && strcmp(key, "renewing") != 0)
			files += field_number(sum, "files");
	}
	field_set_number(problem, "unkept_files", files);
}

void absence_add_offline(json_t *problems, const json_t *folder, const json_t *members)
{
	json_t *p = problem_add(problems, PROBLEM_OFFLINE, OFFLINE_TEXT);

	problem_group(p, OFFLINE_TEXT);
	field_set(p, "keepers", json_array());
	field_set_flag(p, "has_bucket", json_object_get(folder, "bucket") != NULL);
	for (size_t i = 0; i < json_array_size(members); i++) {
		const json_t *member = json_array_get(members, i);

		note_contact(p, field_number(member, "last_seen_ms"));
		note_contact(p, field_number(member, "contact_ms"));
		if (field_flag(member, "keeper") && !has_failed(member))
			add_keeper(p, member);
	}
	count_unkept(p, folder);
	word_offline(p);
	fix_offer(p, "If a computer has a new address", FIX_ADD_ADDRESS);
	if (absence_any_lapsed(members))
		causes_refer_to_help(p);
}

json_t *absence_add_silent(json_t *problems, const json_t *folder, const json_t *keeper)
{
	json_t *p = problem_add(problems, PROBLEM_SILENT_KEEPER, "a full copy is unreachable");

	field_set(p, "keepers", json_array());
	add_keeper(p, keeper);
	word_silent(p);
	if (field_flag(keeper, "too_old"))
		field_set_flag(p, "too_old", true);
	if (absence_is_total(folder)) /* The cause is probably that this device is away. */
		problem_group(p, "no full copy is reachable");
	else
		problem_group(p, "%s is not reachable", field_text(keeper, "device"));
	return p;
}

void absence_merge(json_t *problem, const json_t *other)
{
	const json_t *keepers = json_object_get(other, "keepers");

	for (size_t i = 0; i < json_array_size(keepers); i++)
		add_keeper(problem, json_array_get(keepers, i));
	if (problem_kind_of(problem) == PROBLEM_SILENT_KEEPER) {
		word_silent(problem);
		return;
	}
	note_contact(problem, field_number(other, "contact_ms"));
	if (field_flag(other, "has_bucket"))
		field_set_flag(problem, "has_bucket", true);
	if (json_object_get(problem, "unkept_files") && json_object_get(other, "unkept_files"))
		field_set_number(problem, "unkept_files",
				 field_number(problem, "unkept_files") +
					 field_number(other, "unkept_files"));
	else
		(void)json_object_del(problem, "unkept_files");
	word_offline(problem);
}
