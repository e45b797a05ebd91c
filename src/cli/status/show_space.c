// SPDX-License-Identifier: MIT
/* show_space.c - text about the space in a store, for status, du and gc */
#include "cli/status/show_space.h"
#include "cli/status/disk_pool.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/show_checkpoints.h"
#include "cli/status/wording.h"
#include "os/field.h"
#include "os/paths.h"
#include <time.h>

#define HISTORY_SHARE 16 /* history above this fraction of cache_size is named as a cause */

/* ---- the parts of a store ---- */

static void print_part(const char *indent, uint64_t bytes, const char *text)
{
	output_say("%s%9s  %s", indent, format_bytes(bytes).text, text);
}

/* Name the part of the history that has not expired only because of a hold. */
static void print_held(const json_t *space, const char *indent)
{
	static const struct {
		const char *key, *text;
	} holds[] = {
		{"undelivered", "is held until the files that replace it have arrived"},
		{"last_deletions", "is held because an absent or removed computer deleted or "
				   "replaced it in its last days"},
	};

	for (size_t i = 0; i < ARRAY_LEN(holds); i++) {
		const uint64_t bytes =
			field_number(json_object_get(space, "retained"), holds[i].key);

		if (bytes)
			output_say("%s%9s    %s %s", indent, "", format_bytes(bytes).text,
				   holds[i].text);
	}
}

static void print_costliest(const json_t *space, const char *indent)
{
	const json_t *files = json_object_get(space, "costliest");

	for (size_t i = 0; i < json_array_size(files); i++) {
		const json_t *file = json_array_get(files, i);

		output_say("%s%9s    %s for %s%s", indent, "",
			   format_bytes(field_number(file, "bytes")).text,
			   output_quote(field_text(file, "path")),
			   field_flag(file, "deleted") ? " (deleted)" : "");
	}
}

void show_space_parts(const json_t *space, const char *indent)
{
	static const struct {
		const char *key, *text;
		bool always;
	} parts[] = {
		{"history", "history", true},
		{"cache", "cache", true},
		{"garbage", "garbage", true},
		{"metadata", "metadata", true},
		{"recent_writes", "recent writes, stored twice for about a minute", false},
		{"ignored", "separate store for ignored files and git's lock files", false},
		{"reserve", "reserve for a full disk", false},
		{"unclassified", "not measured yet", false},
	};
	const uint64_t only_copy = field_number(space, "only_copy");
	char current[160] = "current files";

	if (!space)
		return;
	if (field_flag(space, "helper")) {
		print_part(indent, field_number(space, "unclassified"), "encrypted contents");
		print_part(indent, field_number(space, "garbage"), "garbage");
		print_part(indent, field_number(space, "metadata"), "metadata");
		print_part(indent, field_number(space, "reserve"), "reserve for a full disk");
		return;
	}
	if (only_copy)
		(void)snprintf(current, sizeof(current),
			       "current files (%s cannot be evicted: too few full copies)",
			       format_bytes(only_copy).text);
	print_part(indent, field_number(space, "current"), current);
	for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
		if (parts[i].always || field_number(space, parts[i].key))
			print_part(indent, field_number(space, parts[i].key), parts[i].text);
		if (strcmp(parts[i].key, "history") != 0)
			continue;
		print_costliest(space, indent);
		print_held(space, indent);
	}
}

/* ---- problems ---- */

/* Join the paths of a list of files.  NULL: the list is empty, or there is no memory. */
static json_t *join_paths(const json_t *files)
{
	json_t *text = NULL;

	for (size_t i = 0; i < json_array_size(files); i++) {
		json_auto_t *before = text;

		text = json_sprintf("%s%s%s", before ? json_string_value(before) : "",
				    before ? ", " : "",
				    output_quote(field_text(json_array_get(files, i), "path")));
	}
	return text;
}

/* The sizes are left to "du", because the page refuses a fix whose problem's text has changed. */
void show_space_name_costliest(json_t *problem, const json_t *space)
{
	json_auto_t *paths = join_paths(json_object_get(space, "costliest"));

	if (paths)
		problem_explain(problem, "%s The files whose history takes the most space: %s.",
				field_text(problem, "detail"), json_string_value(paths));
}

static void report_early_thinning(json_t *problems, const json_t *folder)
{
	const json_t *thinned = json_object_get(json_object_get(folder, "space"), "thinned_early");
	const json_t *files = json_object_get(thinned, "files");
	const bool has_more = field_number(thinned, "file_count") > json_array_size(files);
	json_auto_t *paths = join_paths(files);

	if (!thinned)
		return;
	json_t *p = problem_add(
		problems, PROBLEM_THINNED_EARLY,
		"to free space for current files, this computer has erased old versions%s%s%s",
		paths ? " of " : "", paths ? json_string_value(paths) : "",
		paths && has_more ? " and other files" : "");

	problem_explain(p, "They would have been erased within a week. It has spared the last ten "
			   "versions of each file and the state at each midnight (UTC).");
	fix_offer(p, "To see what takes the space, run", FIX_STORE_USAGE,
		  field_text(folder, "name"));
}

static void add_blocker(json_t *problems, const json_t *member, uint64_t bytes, const char *folder)
{
	const char *name = wording_member(member);
	const uint64_t since_ms = field_number(member, "since_ms");
	json_t *p = problem_add(problems, PROBLEM_COLLECTION_BLOCKED,
				"%s%sold versions cannot be freed because of %s",
				bytes ? format_bytes(bytes).text : "", bytes ? " of " : "", name);

	if (!field_is(member, "why", "absent")) {
		problem_explain(p,
				"It is connected, but has not confirmed the latest changes. It "
				"may be paused, hold changes back, or have an old version open.");
		problem_fix(p, "On that computer, run", "peerfs status");
		return;
	}
	const char *admin = field_text(member, "admin");
	char label[160] = "Connect it. If it and the files that only it has are gone for good, run";

	problem_group(p, "old versions cannot be freed because of %s", name);
	problem_explain(
		p,
		"It has not been heard from%s%s, and edits that it makes offline may "
		"need those versions. They can be freed after it next connects.%s",
		since_ms ? " since " : "", since_ms ? wording_time(since_ms).text : "",
		admin[0] ? ""
			 : " Connect it. No other computer is an admin, so none can remove it.");
	if (!admin[0])
		return;
	if (!field_flag(member, "admin_is_self"))
		(void)snprintf(label, sizeof(label),
			       "Connect it. If it and the files that only it has are gone for "
			       "good, run on %s",
			       admin);
	fix_offer(p, label, FIX_RETIRE,
		  field_flag(member, "ambiguous") ? field_text(member, "device")
						  : wording_member_word(member, NULL).text,
		  folder);
	problem_mark_last_resort(p);
}

static void add_blockers(json_t *problems, const json_t *retained, const char *folder,
			 bool connected_too)
{
	uint64_t bytes = field_number(retained, "unacknowledged");
	const json_t *member;
	size_t i;

	json_array_foreach(json_object_get(retained, "members"), i, member)
	{
		if (!connected_too && field_is(member, "why", "behind"))
			continue;
		add_blocker(problems, member, bytes, folder);
		bytes = 0; /* it is the total for all members */
	}
	if (!field_flag(retained, "needs_admin"))
		return;
	json_t *p = problem_add(problems, PROBLEM_COLLECTION_BLOCKED,
				"old versions cannot be freed on the word of a single writer");

	problem_explain(p, "A helper needs an admin, or two writers, to tell it what is in use.");
}

static uint64_t held_bytes(const json_t *retained)
{
	return field_number(retained, "undelivered") + field_number(retained, "last_deletions");
}

const json_t *show_space_erasure_blocker(const json_t *if_erased)
{
	const json_t *member;
	size_t i;

	/* A held version is reported as that, even if it also waits for a member. */
	if (!field_number(if_erased, "unacknowledged") && !held_bytes(if_erased))
		return NULL;
	json_array_foreach(json_object_get(if_erased, "members"), i, member)
	{
		if (field_is(member, "why", "absent"))
			return member;
	}
	return NULL;
}

static const json_t *erasure_blocker(const json_t *space)
{
	return show_space_erasure_blocker(json_object_get(space, "retained_if_erased"));
}

enum erasure_kind {
	ERASURE_PLAIN, /* without force */
	ERASURE_HELD, /* the expired versions, by force */
	ERASURE_ALL, /* by force */
	ERASURE_UNSAFE /* it takes force, which would erase a last readable version */
};

struct erasure {
	enum erasure_kind kind;
	uint64_t bytes; /* that it frees */
};

static struct erasure choose_erasure(struct show_space_history history)
{
	const bool is_blocked = show_space_erasure_blocker(history.if_erased) != NULL;
	const uint64_t stays = field_number(history.if_erased, "conflicts") +
			       field_number(history.if_erased, "held_changes") +
			       field_number(history.if_erased, "mass_changes") +
			       (is_blocked ? field_number(history.if_erased, "unacknowledged") : 0);
	const uint64_t bytes = history.bytes - MIN(history.bytes, stays);
	const uint64_t held = MIN(history.held + history.held_recent, bytes);

	if (held <= bytes / 2)
		return (struct erasure){ERASURE_PLAIN, bytes - held};
	if (history.has_last_readable)
		return (struct erasure){ERASURE_UNSAFE, 0};
	if (is_blocked) /* Force does not override an absent member. */
		return (struct erasure){ERASURE_PLAIN, bytes - held};
	if (history.held > bytes / 2) /* The recent versions can stay. */
		return (struct erasure){ERASURE_HELD, MIN(history.held, bytes)};
	return (struct erasure){ERASURE_ALL, bytes};
}

uint64_t show_space_erasable_bytes(struct show_space_history history)
{
	return choose_erasure(history).bytes;
}

static void offer_restore_first(json_t *problem, const char *folder)
{
	fix_offer(problem,
		  "The history has the last readable versions of some files. Only if the computer "
		  "with their new versions is gone for good, restore them",
		  FIX_RESTORE_UNREADABLE, folder);
	problem_mark_last_resort(problem);
}

void show_space_offer_erasure(json_t *problem, const char *label, struct show_space_history history,
			      const char *folder)
{
	const enum erasure_kind kind = choose_erasure(history).kind;
	char text[640];

	if (kind == ERASURE_UNSAFE) {
		offer_restore_first(problem, folder);
		return;
	}
	(void)snprintf(
		text, sizeof(text), "%s%s, run", label,
		kind == ERASURE_PLAIN
			? ""
			: ", although their replacements may have no second copy or be lost");
	if (kind == ERASURE_PLAIN) {
		fix_offer(problem, text, FIX_ERASE_HISTORY, folder, "0");
		return;
	}
	fix_offer(problem, text,
		  kind == ERASURE_HELD ? FIX_ERASE_UNDELIVERED : FIX_ERASE_ALL_HISTORY, folder);
	problem_mark_last_resort(problem);
}

/* Add the command that erases the expired versions of all holds, unless that is unsafe. */
static void offer_end_of_holds(json_t *problem, const char *label, const json_t *space,
			       const char *folder)
{
	if (field_flag(json_object_get(space, "retained"), "has_last_readable")) {
		offer_restore_first(problem, folder);
		return;
	}
	fix_offer(problem, label, FIX_ERASE_UNDELIVERED, folder);
	problem_mark_last_resort(problem);
}

void show_space_offer_gc(json_t *problem, const json_t *space, const char *folder)
{
	const json_t *blocker = erasure_blocker(space);
	const json_t *retained = json_object_get(space, "retained");
	const struct show_space_history history = {
		.bytes = field_number(space, "history"),
		.held = held_bytes(retained),
		.held_recent = field_number(retained, "held_recent"),
		.has_last_readable = field_flag(retained, "has_last_readable")};
	char label[200] = "To erase removed files and old versions for good";

	if (!blocker) {
		show_space_offer_erasure(problem, label, history, folder);
		return;
	}
	(void)snprintf(
		label, sizeof(label),
		"To erase removed files and old versions for good, connect %s first, then run",
		wording_member(blocker));
	fix_offer(problem, label, FIX_ERASE_HISTORY, folder, "0");
}

bool show_space_history_matters(const json_t *space, uint64_t cache_size)
{
	return cache_size && field_number(space, "history") > cache_size / HISTORY_SHARE;
}

void show_space_explain_cache(json_t *problem, const json_t *space, uint64_t cache_size,
			      const char *folder)
{
	if (show_space_history_matters(space, cache_size)) {
		problem_explain(problem,
				"History (removed files and old versions) takes %s, and current "
				"files that cannot be evicted take %s. cache_size is %s.",
				format_bytes(field_number(space, "history")).text,
				format_bytes(field_number(space, "current")).text,
				format_bytes(cache_size).text);
		show_space_offer_gc(problem, space, folder);
		return;
	}
	problem_explain(
		problem,
		"Pinned and kept files, and files with too few full copies, cannot be evicted.");
	fix_offer(problem, "To see what must stay", FIX_COUNT, folder);
}

void show_space_offer_move(json_t *problem, const json_t *folder)
{
	char label[PATHS_MAX + 64];

	disk_pool_offer_fix(problem, field_text(folder, "store"));
	(void)snprintf(label, sizeof(label), "To move %s to a larger disk, run",
		       field_text(folder, "store"));
	fix_offer(problem, label, FIX_MOVE_STORE, field_text(folder, "name"));
}

static void report_full_helper(json_t *problems, const json_t *folder, bool by_size)
{
	json_t *p = problem_add(problems, PROBLEM_CACHE_FULL,
				"this helper is full, and cannot store new contents");

	if (field_flag(folder, "was_keeping_helper"))
		problem_explain(p, "It has or had a full copy, so it frees only expired versions.");
	else
		problem_explain(p, "It holds its contents until a full copy of the whole folder "
				   "has them, and while any of their changes are quarantined. A "
				   "writer or an admin can accept or reject those.");
	fix_offer(p,
		  by_size ? "Raise total_cache_size if that is set, or run"
			  : "Free some space, or run",
		  by_size ? FIX_CACHE_SIZE : FIX_KEEP_FREE, field_text(folder, "name"));
	if (!by_size)
		show_space_offer_move(p, folder);
}

static void check_evicted_fetches(json_t *problems, const json_t *folder)
{
	if (!field_flag(folder, "evicted_fetched"))
		return;
	json_t *p = problem_add(problems, PROBLEM_EVICTED_FETCHED,
				"to free space, this computer has evicted recently fetched files");

	problem_explain(p, "They cannot be read offline. %s Pinned files are never evicted.",
			field_number(folder, "cache_size")
				? "The store has reached cache_size or keep_free."
				: "The disk had no free space beyond keep_free.");
	fix_offer(p, "To see what takes the space", FIX_COUNT, field_text(folder, "name"));
}

void show_space_check_cache(json_t *problems, const json_t *folder)
{
	check_evicted_fetches(problems, folder);
	if (!field_flag(folder, "cache_full") || field_is(folder, "role", "helper"))
		return;
	show_space_explain_cache(
		problem_add(problems, PROBLEM_CACHE_FULL, "the store is larger than cache_size"),
		json_object_get(folder, "space"), field_number(folder, "cache_size"),
		field_text(folder, "name"));
}

static void check_streaming(json_t *problems, const json_t *folder)
{
	const char *name = field_text(folder, "name");
	const json_t *space = json_object_get(folder, "space");
	const bool by_size = field_is(folder, "streaming", "cache_size");

	if (!field_text(folder, "streaming")[0])
		return;
	if (field_is(folder, "role", "helper")) {
		report_full_helper(problems, folder, by_size);
		return;
	}
	json_t *p = problem_add(problems, PROBLEM_STREAMING,
				"files from other computers are read without being stored");

	if (by_size && show_space_history_matters(space, field_number(folder, "cache_size"))) {
		problem_explain(p,
				"%s of history leaves no free space in cache_size. They cannot be "
				"read offline.",
				format_bytes(field_number(space, "history")).text);
		show_space_offer_gc(p, space, name);
		return;
	}
	problem_explain(p, "%s They cannot be read offline.",
			by_size ? "Contents that cannot be evicted fill cache_size."
				: "The disk has no free space beyond keep_free.");
	fix_offer(p, "To see what takes the space", FIX_COUNT, name);
	if (!by_size)
		show_space_offer_move(p, folder);
}

static void offer_whole_state(json_t *problem, const json_t *hold, const json_t *folder)
{
	const char *mount = field_text(folder, "mount"), *dir = field_text(hold, "directory");
	const uint64_t ms = field_number(hold, "whole_ms");
	const time_t seconds = (time_t)(ms / 1000);
	json_auto_t *path =
		json_sprintf("%s%s%s", mount[0] ? mount : "DIR", dir[0] ? "/" : "", dir);
	char date[32];
	struct tm tm;

	if (!path || !gmtime_r(&seconds, &tm) || !strftime(date, sizeof(date), "%FT%T", &tm))
		return;
	problem_fix(
		problem,
		mount[0] ? "To get a copy of the last whole state, run"
			 : "To get a copy of the last whole state, mount the folder at DIR and run",
		"peerfs restore %s --at %s.%03dZ --to \"$(mktemp -d)\"",
		output_quote(json_string_value(path)), date, (int)(ms % 1000));
}

static void report_hold(json_t *problems, const json_t *hold, const json_t *folder)
{
	const char *example = field_text(hold, "path");
	const uint64_t deleted = field_number(hold, "deleted");
	json_t *p = problem_add(problems, PROBLEM_UNDELIVERED,
				"%s has %s %s, and its new files have not arrived",
				field_text(hold, "name"), deleted ? "deleted" : "replaced",
				deleted ? format_count(deleted, "file", "files").text : "files");

	if (example[0])
		problem_explain(p,
				"The old versions do not expire until a full copy has the new "
				"files, such as %s.",
				example);
	else
		problem_explain(
			p, "\"restore --unreadable\" does not bring deleted files back. They do "
			   "not expire, and this note ends when they are back in their place.");
	offer_whole_state(p, hold, folder);
	if (!field_flag(hold, "overdue"))
		return;
	offer_end_of_holds(p, "To erase the old versions for good, run",
			   json_object_get(folder, "space"), field_text(folder, "name"));
}

static void report_last_deletions(json_t *problems, const json_t *space, const char *folder)
{
	const uint64_t bytes = field_number(json_object_get(space, "retained"), "last_deletions");

	if (!bytes)
		return;
	json_t *p = problem_add(problems, PROBLEM_UNDELIVERED,
				"%s of files that an absent or removed computer deleted in its "
				"last days have not expired",
				format_bytes(bytes).text);

	problem_explain(p, "Their replacements may have been lost with that computer.");
	offer_end_of_holds(p, "To erase them for good, run", space, folder);
}

void show_space_diagnose(json_t *problems, const json_t *folder)
{
	const json_t *space = json_object_get(folder, "space");
	const bool is_full = field_flag(folder, "disk_full") || field_flag(folder, "cache_full") ||
			     field_flag(folder, "no_room") || field_text(folder, "streaming")[0];
	const char *key = is_full && erasure_blocker(space) ? "retained_if_erased" : "retained";
	const json_t *holds = json_object_get(space, "undelivered");

	for (size_t i = 0; i < json_array_size(holds); i++)
		report_hold(problems, json_array_get(holds, i), folder);
	if (is_full)
		report_last_deletions(problems, space, field_text(folder, "name"));
	check_streaming(problems, folder);
	report_early_thinning(problems, folder);
	/* A connected member normally confirms within seconds. */
	add_blockers(problems, json_object_get(space, key), field_text(folder, "name"), false);
}

void show_space_usage(const json_t *answer)
{
	const json_t *space = json_object_get(answer, "space");

	if (!space)
		return;
	json_auto_t *problems = json_array();

	output_say("  the store takes %s on this computer:",
		   format_bytes(field_number(space, "total")).text);
	show_space_parts(space, "  ");
	add_blockers(problems, json_object_get(space, "retained"), field_text(answer, "folder"),
		     false);
	problem_print_all(problems);
}

/* ---- gc ---- */

static void print_retained(const json_t *retained, const char *folder)
{
	static const struct {
		const char *key, *text, *label, *command, *suffix;
	} reasons[] = {
		{"retention", "of history is too recent", "To free all history", "gc",
		 " --older-than 0"},
		{"undelivered", "stays until the files that replace it have arrived",
		 "To see what they wait for", "status", ""},
		{"last_deletions", "was deleted or replaced by an absent computer in its last days",
		 "To see who is connected", "status", ""},
		{"mass_changes", "can undo a mass change", "To decide about it", "status", ""},
		{"held_changes", "stays in case held, quarantined or rejected changes are accepted",
		 "To see them", "status", ""},
		{"conflicts", "is the base of unresolved conflicts", "To list them", "conflicts",
		 ""},
		{"open", "belongs to removed or replaced files that a program has open", NULL, NULL,
		 ""},
	};

	for (size_t i = 0; i < ARRAY_LEN(reasons); i++) {
		const uint64_t bytes = field_number(retained, reasons[i].key);

		if (!bytes)
			continue;
		output_say("  not freed: %s %s", format_bytes(bytes).text, reasons[i].text);
		if (reasons[i].command)
			output_say("    %s: peerfs %s %s%s", reasons[i].label, reasons[i].command,
				   output_quote(folder), reasons[i].suffix);
	}
}

static void print_unread(const json_t *retained, const char *folder)
{
	const uint64_t bytes = field_number(retained, "unread");

	if (!bytes)
		return;
	output_say("  not freed: %s %s", format_bytes(bytes).text,
		   field_flag(retained, "awaits_history")
			   ? "stays until this computer has fetched the history, and all computers "
			     "have confirmed the changes in the checkpoint that it loaded"
			   : "may belong to versions that no connected computer can describe");
	output_say("    To see who is connected: peerfs status %s", output_quote(folder));
}

/* Name the file for which older versions stay, because no member has its list of chunks. */
static void print_unreadable(const json_t *retained)
{
	const uint64_t bytes = field_number(retained, "unreadable");
	const char *path = field_text(retained, "unreadable_file");

	if (!bytes)
		return;
	if (!*path) {
		output_say("  not freed: %s stays until all computers have confirmed that an "
			   "unreadable file was removed or replaced",
			   format_bytes(bytes).text);
		return;
	}
	output_say("  not freed: %s may be part of %s, which no computer can read",
		   format_bytes(bytes).text, output_quote(path));
	output_say("    To get the file back: invite the computer that wrote it again");
	output_say("    To return to an earlier version: peerfs restore --unreadable FOLDER");
	output_say("    To give it up and free the space: remove or replace the file");
}

/* Name the members that the unacknowledged versions wait for. */
static void print_unacknowledged(const json_t *folder)
{
	const json_t *retained = json_object_get(folder, "retained");
	const json_t *members = json_object_get(retained, "members"), *member;
	const uint64_t bytes = field_number(retained, "unacknowledged");
	size_t i;

	if (field_number(folder, "awaited")) {
		json_array_foreach(members, i, member)
		{
			output_say("  a real run first waits for %s to confirm the latest changes",
				   wording_member(member));
		}
		return;
	}
	if (bytes && !json_array_size(members))
		output_say("  not freed: %s waits for other computers to confirm its removal",
			   format_bytes(bytes).text);
	json_auto_t *problems = json_array();

	add_blockers(problems, retained, field_text(folder, "name"), true);
	problem_print_all(problems);
}

static void print_former_member(const json_t *retained, const char *folder)
{
	const uint64_t bytes = field_number(retained, "unacknowledged");

	if (bytes)
		output_say("  not freed: %s of old versions, whose removal was never confirmed",
			   format_bytes(bytes).text);
	output_say("  this computer is no longer a member, so it gets no more confirmations or "
		   "checkpoints");
	output_say("    To see what to do: peerfs status %s", output_quote(folder));
}

void show_space_collected(const json_t *folder, bool shortens_history)
{
	const char *name = field_text(folder, "name");
	const json_t *retained = json_object_get(folder, "retained");
	const uint64_t freed = field_number(folder, "freed");
	const uint64_t versions = field_number(folder, "versions");
	const bool dry_run = field_flag(folder, "dry_run");
	const bool is_helper = field_flag(json_object_get(folder, "space"), "helper");
	const uint64_t erased = field_number(folder, "erased");
	const bool awaits_members = json_array_size(json_object_get(retained, "members")) > 0;

	if (freed)
		output_say("%s: %s %s", name, dry_run ? "would free about" : "freed",
			   format_bytes(freed).text);
	else
		output_say("%s: nothing %s freed", name, dry_run ? "would be" : "was");
	if (versions)
		output_say("  %s%s %s deleted from the history",
			   dry_run && awaits_members ? "at least " : "",
			   format_count(versions, "old version", "old versions").text,
			   dry_run         ? "would be"
			   : versions == 1 ? "was"
					   : "were");
	if (erased)
		output_say(
			"  %s of removed files and old versions %s be restored from this computer",
			format_bytes(erased).text,
			dry_run ? "could then no longer" : "can no longer");
	else if (dry_run && shortens_history && !is_helper) /* tiny files have no blocks to count */
		output_say("  any removed file that is old enough could then no longer be restored "
			   "from this computer");
	if (dry_run && is_helper)
		output_say(
			"  a helper finds its garbage only in a real run, by asking the computers");
	print_retained(retained, name);
	print_unread(retained, name);
	print_unreadable(retained);
	if (wording_is_member(folder))
		print_unacknowledged(folder);
	else
		print_former_member(retained, name);
	show_checkpoints_collected(folder);
	output_say("  the store takes %s",
		   format_bytes(field_number(json_object_get(folder, "space"), "total")).text);
}
