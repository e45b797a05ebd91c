// SPDX-License-Identifier: MIT
/*
 * no_space.c - see no_space.h
 *
 * Each member gets one message for a full keeper.  It says how much has no second copy, and lists
 * the remedies with the harmless ones first.  The problems that only repeat it stay in the list for
 * programs, and causes.c hides them from people.
 */
#include "cli/status/no_space.h"
#include "base/bytes.h"
#include "cli/status/doubts.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/show_space.h"
#include "cli/status/wording.h"
#include "os/field.h"
#include <assert.h>

#define SAFE_KEEPERS 2
#define LABEL_MAX 400
#define RELEASE_WARNING                                                                            \
	"After a day, it may erase old versions that are past keep_versions in the folders on "    \
	"that disk, even if their replacements have not arrived."

struct sum {
	uint64_t files, bytes;
};

/* In this file, "keeper" is a member from the answer of "peers", or NULL for this device. */

/* ---- what a full keeper costs ---- */

static void add_to(struct sum *sum, const json_t *part)
{
	sum->files += field_number(part, "files");
	sum->bytes += MIN(field_number(part, "bytes"), (uint64_t)INT64_MAX - sum->bytes);
}

static bool is_about(const json_t *entry, const json_t *keeper)
{
	return field_is(entry, "device", field_text(keeper, "device"));
}

static const json_t *find_about(const json_t *list, const json_t *keeper)
{
	for (size_t i = 0; i < json_array_size(list); i++)
		if (is_about(json_array_get(list, i), keeper))
			return json_array_get(list, i);
	return NULL;
}

/* Add up the files that are in one place, and that the keeper lacks. */
static struct sum single_copies(const json_t *folder, const json_t *keeper)
{
	const json_t *safety = json_object_get(folder, "safety");
	const json_t *unkept = json_object_get(safety, "unkept");
	const json_t *only_on = json_object_get(safety, "only_on");
	struct sum sum = {0};

	for (size_t i = 0; i < json_array_size(only_on); i++)
		if (!is_about(json_array_get(only_on, i), keeper))
			add_to(&sum, json_array_get(only_on, i));
	add_to(&sum, json_object_get(unkept, "not_here"));
	if (!keeper)
		return sum;
	add_to(&sum, json_object_get(unkept, "this_device_only"));
	add_to(&sum, json_object_get(unkept, "kept_here"));
	add_to(&sum, json_object_get(unkept, "unknown"));
	return sum;
}

static uint64_t lacking_bytes(const json_t *folder, const json_t *keeper)
{
	const json_t *safety = json_object_get(folder, "safety");
	const json_t *lacking = find_about(json_object_get(safety, "lacking"), keeper);
	const uint64_t bytes =
		keeper ? field_number(lacking, "bytes") : field_number(safety, "missing_bytes");

	return MAX(bytes, single_copies(folder, keeper).bytes);
}

/* Count the other keepers that can take files. */
static uint64_t count_working_keepers(const json_t *members)
{
	uint64_t count = 0;

	for (size_t i = 0; i < json_array_size(members); i++) {
		const json_t *member = json_array_get(members, i);

		count += field_flag(member, "keeper") && !field_flag(member, "silent") &&
			 !field_text(member, "store_problem")[0];
	}
	return count;
}

/* Set the sum in a problem, and return the words that follow "the".  NULL: no memory. */
static json_t *describe_cost(json_t *problem, const json_t *folder, struct sum single)
{
	const bool is_counted = field_flag(json_object_get(folder, "safety"), "counted");

	assert(single.files > 0);
	field_set_number(problem, "files", single.files);
	field_set_number(problem, "bytes", single.bytes);
	return json_sprintf("folder does not fit: %s%s no second copy",
			    is_counted ? "" : "at least ",
			    wording_files(problem, "has", "have").text);
}

/* Mark the problems whose files the message about a full keeper has counted. */
static void mark_counted(json_t *problems, const json_t *folder, const json_t *keeper)
{
	const json_t *safety = json_object_get(folder, "safety");
	const json_t *unkept = json_object_get(safety, "unkept");
	const bool counts_all_single = !find_about(json_object_get(safety, "only_on"), keeper);
	const bool counts_all_unkept =
		keeper && !field_number(json_object_get(unkept, "unconfirmed"), "files");

	for (size_t i = 0; i < json_array_size(problems); i++) {
		json_t *p = json_array_get(problems, i);
		const enum problem_kind kind = problem_kind_of(p);
		bool is_counted = false;

		if (!field_number(p, "files")) /* It is about something else, such as a database. */
			continue;
		if (kind == PROBLEM_SINGLE_COPY)
			is_counted = counts_all_single;
		else if (kind == PROBLEM_THIS_DEVICE_ONLY || kind == PROBLEM_ONLY_KEEPER)
			is_counted = keeper != NULL;
		else if (kind == PROBLEM_NO_KEEPER)
			is_counted = counts_all_unkept;
		if (is_counted)
			field_set_flag(p, "no_space", true);
	}
}

/* ---- remedies ---- */

static bool can_resign(const json_t *folder)
{
	return field_flag(folder, "keeps") && !field_is(folder, "role", "helper") &&
	       !json_object_get(folder, "bucket");
}

void no_space_offer_on_demand(json_t *problem, const json_t *folder)
{
	const uint64_t others = field_number(folder, "keepers");

	if (!can_resign(folder))
		return;
	if (!others) /* Nothing could be evicted. */
		return;
	fix_offer(problem,
		  others >= SAFE_KEEPERS
			  ? "If other computers keep the files, fetch them on demand here"
			  : "If one full copy is enough, fetch the files on demand here",
		  FIX_KEEP_NONE, field_text(folder, "name"));
}

/* Return true if so many bytes would make room for half or more of what a keeper lacks. */
static bool is_useful(uint64_t bytes, const json_t *folder, const json_t *keeper)
{
	const uint64_t lacks = lacking_bytes(folder, keeper);

	if (!bytes) /* Nothing can be erased. */
		return false;
	if (!lacks) /* No space is needed. */
		return false;
	return bytes >= lacks / 2;
}

/* Return the history that is large enough to be of use to a keeper, or NULL. */
static const json_t *useful_history(const json_t *folder, const json_t *keeper)
{
	const json_t *history = find_about(json_object_get(folder, "erasable"), keeper);

	return is_useful(field_number(history, "bytes"), folder, keeper) ? history : NULL;
}

static bool has_absent_member(const json_t *members)
{
	for (size_t i = 0; i < json_array_size(members); i++)
		if (!field_flag(json_array_get(members, i), "connected"))
			return true;
	return false;
}

static void offer_gc(json_t *problem, const json_t *folder, const json_t *members)
{
	const json_t *history = useful_history(folder, NULL);
	const struct show_space_history sizes = {
		.bytes = field_number(history, "bytes"),
		.held = field_number(history, "held"),
		.held_recent = field_number(history, "held_recent"),
		.has_last_readable = field_flag(history, "has_last_readable"),
		.if_erased = json_object_get(history, "retained_if_erased")};
	const json_t *blocker = show_space_erasure_blocker(sizes.if_erased);
	const uint64_t bytes = show_space_erasable_bytes(sizes);
	const char *name = field_text(history, "folder");
	char label[LABEL_MAX];

	if (!history)
		return;
	/* show_space_diagnose() adds the commands that end the wait. */
	if (blocker && !is_useful(bytes, folder, NULL)) {
		problem_explain(problem, "%s The history of %s cannot be erased until %s connects.",
				field_text(problem, "detail"), name, wording_member(blocker));
		return;
	}
	if (!bytes && !sizes.has_last_readable) /* Conflicts or undecided changes need it all. */
		return;
	if (!sizes.if_erased && has_absent_member(members)) /* A large store is not measured. */
		(void)snprintf(label, sizeof(label),
			       "Removed files and old versions in %s take %s. To erase for good "
			       "those that ended before an absent computer was last connected",
			       name, format_bytes(bytes).text);
	else
		(void)snprintf(label, sizeof(label),
			       "To erase about %s of removed files and old versions in %s for good",
			       format_bytes(bytes).text, name);
	show_space_offer_erasure(problem, label, sizes, name);
}

/* ---- this device ---- */

bool no_space_name_quota(json_t *problem, const json_t *folder)
{
	const uint64_t quota = field_number(folder, "store_quota");
	const char *rest = field_text(problem, "detail");

	if (quota)
		problem_explain(problem, "A quota limits the store's disk to %s. %s",
				format_bytes(quota).text, rest);
	else if (field_flag(folder, "hidden_quota"))
		problem_explain(problem,
				"The disk has free space but refuses writes, probably because of a "
				"quota. %s",
				rest);
	return quota || field_flag(folder, "hidden_quota");
}

void no_space_check_disk(json_t *problems, const json_t *folder)
{
	if (!field_flag(folder, "no_room") || field_flag(folder, "disk_full"))
		return;
	if (field_flag(folder, "outgrown")) /* Its note says all that matters. */
		return;
	const json_t *space = json_object_get(folder, "space");
	const bool has_reserve = field_flag(folder, "keeps") && !json_object_get(folder, "bucket");
	json_t *p = problem_add(problems, PROBLEM_LOW_SPACE,
				"the store's disk has no free space beyond %s",
				has_reserve ? "keep_free and the reserve" : "keep_free");

	problem_explain(p, "Pinned and kept files are not fetched until there is more.");
	show_space_name_costliest(p, space);
	(void)no_space_name_quota(p, folder);
	fix_offer(p, "Free some space, or run", FIX_KEEP_FREE, field_text(folder, "name"));
	show_space_offer_move(p, folder);
	no_space_offer_on_demand(p, folder);
	/* A former keeper still has the history.  A keeper gets this advice from offer_gc(). */
	if (!field_flag(folder, "keeps") &&
	    field_number(space, "history") > field_number(space, "total") / 2)
		show_space_offer_gc(p, space, field_text(folder, "name"));
}

static void note_outgrown(json_t *problems, const json_t *folder)
{
	json_t *p = problem_add(
		problems, PROBLEM_OUTGROWN,
		"the folder no longer fits on this computer; other full copies have it");

	problem_explain(p, "This computer has stopped copying. " RELEASE_WARNING);
	(void)no_space_name_quota(p, folder);
	fix_offer(p, "To fetch its files on demand instead, run", FIX_KEEP_NONE,
		  field_text(folder, "name"));
}

static bool is_full_here(const json_t *folder)
{
	if (!field_flag(folder, "keeps") || field_flag(folder, "disk_full"))
		return false;
	if (field_is(folder, "role", "helper") && field_text(folder, "streaming")[0])
		return true;
	return field_flag(folder, "no_room");
}

static void report_this_keeper(json_t *problems, const json_t *folder, const json_t *members)
{
	const char *name = field_text(folder, "name");
	json_t *p = problem_add(problems, PROBLEM_NOT_COPYING,
				"this computer has stopped copying for lack of space");
	const struct sum single = single_copies(folder, NULL);
	json_auto_t *cost = single.files ? describe_cost(p, folder, single) : NULL;

	/* The amount is not in the text, because the page refuses a fix whose text has changed. */
	if (cost)
		problem_explain(p, "The %s. " RELEASE_WARNING, json_string_value(cost));
	else
		problem_explain(p, RELEASE_WARNING);
	show_space_name_costliest(p, json_object_get(folder, "space"));
	(void)no_space_name_quota(p, folder);
	fix_offer(p, "Free some space. To see what the store holds, run", FIX_STORE_USAGE, name);
	show_space_offer_move(p, folder);
	if (field_flag(folder, "no_room"))
		fix_offer(p, "To leave less space free, run", FIX_KEEP_FREE, name);
	no_space_offer_on_demand(p, folder);
	offer_gc(p, folder, members);
}

/* ---- other keepers ---- */

/* Return true if the folder has enough keepers without the full ones. */
static bool has_enough_keepers(const json_t *folder, const json_t *members)
{
	const uint64_t own = field_flag(folder, "keeps") && !field_flag(folder, "no_room");
	const uint64_t copies = field_number(json_object_get(folder, "safety"), "copies");
	const uint64_t needed = MAX(field_number(folder, "copies_wanted"), (uint64_t)SAFE_KEEPERS);

	return MIN(copies, count_working_keepers(members)) + own >= needed;
}

/* Add the problem of another keeper.  digest.c adds up the files of several folders. */
static json_t *add_other_keeper(json_t *problems, const json_t *folder, const json_t *keeper)
{
	const struct sum single = single_copies(folder, keeper);
	const char *name = wording_member(keeper);
	json_t *p = problem_add(problems, PROBLEM_KEEPER_FULL,
				"%s is full, and has stopped copying", name);
	json_auto_t *cost = single.files ? describe_cost(p, folder, single) : NULL;

	problem_explain(p, RELEASE_WARNING);
	if (!cost) {
		problem_group(p, "%s", field_text(p, "text"));
		return p;
	}
	field_set(p, "text", json_sprintf("%s is full, and the %s", name, json_string_value(cost)));
	field_set_flag(p, "at_least", !field_flag(json_object_get(folder, "safety"), "counted"));
	problem_group(p, "without a second copy, because %s is full", name);
	return p;
}

/* The commands that give up data come from "status" on the keeper.  Only that device knows which
 * options they need, and its own names for the folders: ours may mean another person's there. */
static void report_other_keeper(json_t *problems, const json_t *folder, const json_t *keeper,
				const json_t *members)
{
	const json_t *history = useful_history(folder, keeper);
	const bool can_go = !field_is(keeper, "role", "helper") &&
			    !single_copies(folder, keeper).files &&
			    has_enough_keepers(folder, members);
	json_t *p = add_other_keeper(problems, folder, keeper);
	char label[LABEL_MAX];

	if (can_go) {
		problem_make_note(p);
		(void)snprintf(label, sizeof(label),
			       "Other full copies have the files. To see how to fetch them on "
			       "demand, run on %s",
			       wording_member(keeper));
		problem_fix(p, label, "peerfs status");
		return;
	}
	if (history) /* Its size is known only for this device. */
		(void)snprintf(
			label, sizeof(label),
			"Removed files and old versions in %s may take much of its space. To "
			"see what gc can erase, run on %s",
			field_text(history, "folder"), wording_member(keeper));
	else
		(void)snprintf(label, sizeof(label),
			       "Free some space there. To see its limits, run on %s",
			       wording_member(keeper));
	problem_fix(p, label, "peerfs status");
	problem_fix(p, "To use a larger disk, run there", "peerfs store move %s DIR",
		    output_quote(field_text(folder, "name")));
}

void no_space_check_keepers(json_t *problems, const json_t *folder, const json_t *members)
{
	if (is_full_here(folder) && field_flag(folder, "outgrown")) {
		note_outgrown(problems, folder);
	} else if (is_full_here(folder)) {
		report_this_keeper(problems, folder, members);
		mark_counted(problems, folder, NULL);
	}
	if (field_is(folder, "role", "helper"))
		return;
	for (size_t i = 0; i < json_array_size(members); i++) {
		const json_t *keeper = json_array_get(members, i);

		if (!field_is(keeper, "store_problem", "full") || doubts_is_revoked(folder, keeper))
			continue;
		report_other_keeper(problems, folder, keeper, members);
		mark_counted(problems, folder, keeper);
	}
}
