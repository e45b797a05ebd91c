// SPDX-License-Identifier: MIT
/* show_contents.c - the text about paths: status PATH, why, holders, du, pin, evict, keep, scrub */
#include "cli/status/causes.h"
#include "cli/status/diagnose.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/safety.h"
#include "cli/status/show.h"
#include "cli/status/show_as_guest.h"
#include "cli/status/show_guests.h"
#include "cli/status/show_lost.h"
#include "cli/status/show_metered.h"
#include "cli/status/show_originals.h"
#include "cli/status/show_ready.h"
#include "cli/status/show_space.h"
#include "cli/status/wording.h"
#include "os/field.h"
#include "replica/content/commit_wait.h"

/* ---- who has it ---- */

static const char *holder_text(const json_t *holder)
{
	if (field_flag(holder, "stopped"))
		return "full copy, but its store has failed, so it does not count";
	if (field_flag(holder, "confirmed_earlier"))
		return "full copy, confirmed this version but not lately, so it does not count";
	if (field_flag(holder, "silent"))
		return "full copy, but replaced or unreachable for a week, so it does not count";
	if (field_is(holder, "as", "keeper"))
		return "full copy";
	if (field_is(holder, "as", "keeper to be"))
		return "full copy, but has not confirmed this version yet";
	if (field_is(holder, "as", "author"))
		return "wrote it, and should have it unless a full copy does";
	return "helper, may have it";
}

static void print_holders(const json_t *answer)
{
	const json_t *holder;
	size_t i;

	json_array_foreach(json_object_get(answer, "holders"), i, holder)
	{
		output_say("  %s: %s; %s", field_text(holder, "name"), holder_text(holder),
			   field_flag(holder, "connected") ? "connected" : "not connected");
	}
	safety_print(answer, "  ");
	output_say("  other full copies: %s (%s wanted)%s",
		   format_number(field_number(answer, "copies")).text,
		   format_number(field_number(answer, "copies_wanted")).text,
		   field_flag(answer, "kept_here") ? "; this computer keeps it too" : "");
}

/* ---- what blocks it ---- */

/* The entries of "blocks" that "health" does not cover. */
static const struct {
	const char *what;
	enum problem_kind kind;
	const char *before, *after; /* around "who" */
	const char *command;
	enum { NOTHING, FOLDER, PATH } argument;
} obstacles[] = {
	{"offline", PROBLEM_OFFLINE, "no other computer is connected", "", "peers", NOTHING},
	{"offline holder", PROBLEM_UNAVAILABLE, "no computer that is known to have it is connected",
	 "", "peers", NOTHING},
	{"damaged", PROBLEM_DAMAGED,
	 "it is damaged here, and no connected computer has a good copy", "", "scrub", FOLDER},
	{"unsealed", PROBLEM_WAITING, "it is being written; others receive it when it is closed",
	 "", "wait", PATH},
	{"database pending", PROBLEM_THIS_DEVICE_ONLY,
	 "its latest SQLite commits are only on this computer", "", "wait --pushed", PATH},
	{"database stuck", PROBLEM_THIS_DEVICE_ONLY,
	 "its latest SQLite commits are only on this computer until its program opens and closes "
	 "it",
	 "", "status", FOLDER},
	{"database in use", PROBLEM_WAITING,
	 "it has a SQLite journal here, so other computers' changes appear after it is closed", "",
	 "versions", PATH},
	{"quota", PROBLEM_CACHE_FULL, "the store exceeds cache_size, so it may be evicted", "",
	 "pin", PATH},
	{"limit", PROBLEM_RATE_LIMIT, "downloads have a rate limit", "", "limit", FOLDER},
	{"role", PROBLEM_ROLE, "this computer cannot change it, because its role is ", "",
	 "devices", NOTHING},
	{"brake", PROBLEM_QUARANTINE, "changes from ", " are quarantined and may be newer",
	 "status", FOLDER},
	{"quarantine", PROBLEM_QUARANTINE, "changes from ", " are quarantined and may be newer",
	 "status", FOLDER},
	{"faulty", PROBLEM_FAULTY_MEMBER, "nothing is accepted from ",
	 " because it sent invalid data", "peers", NOTHING},
	{"held there", PROBLEM_QUARANTINED_THERE, "", " has quarantined changes from this computer",
	 "status", FOLDER},
};

static void add_cache_limit(json_t *problems, const json_t *answer, bool too_large)
{
	const uint64_t limit = field_number(json_object_get(answer, "health"), "cache_size");
	const char *folder = field_text(answer, "folder");
	json_t *p = problem_add(problems, PROBLEM_CACHE_FULL,
				"it %s cache_size (%s), so it can be read but not stored",
				too_large ? "is larger than" : "does not fit into the rest of",
				format_bytes(limit).text);

	if (!too_large)
		show_space_explain_cache(p, json_object_get(answer, "space"), limit, folder);
	problem_fix(p, "To store it regardless, run", "peerfs pin %s",
		    output_quote(field_text(answer, "path")));
	problem_fix(p, "To raise the limit, run", "peerfs config set folder.%s.cache_size SIZE",
		    folder);
}

/* Return true if a keeper that may have the file is only away. */
static bool awaits_keeper(const json_t *answer)
{
	const json_t *holder;
	size_t i;

	json_array_foreach(json_object_get(answer, "holders"), i, holder)
	{
		if (field_is(holder, "as", "keeper to be") && !field_flag(holder, "connected") &&
		    !field_flag(holder, "silent"))
			return true;
	}
	return field_number(answer, "copies") > 0;
}

/* Return the text for a change that waits for something other than its program, or nullptr. */
static const char *commit_wait_text(const json_t *answer)
{
	static const struct {
		enum commit_wait reason;
		const char *text;
	} texts[] = {
		{COMMIT_NO_DRAFT, "its last change is still being stored"},
		{COMMIT_EARLIER_VERSION, "an earlier change of it is still being stored"},
		{COMMIT_MAY_BE_IGNORED, "it is new, and waits a moment in case it becomes ignored"},
		{COMMIT_APPENDS, "it is appended to in a loop; others receive it within seconds"},
		{COMMIT_FLUSHED_FILES, "it waits for other files that its program has flushed"},
	};

	for (size_t i = 0; i < ARRAY_LEN(texts); i++)
		if (field_is(answer, "commit_wait", commit_wait_name(texts[i].reason)))
			return texts[i].text;
	return nullptr;
}

static void add_obstacle(json_t *problems, const json_t *block, const json_t *answer)
{
	if (field_is(block, "what", "too large") || field_is(block, "what", "cache full"))
		add_cache_limit(problems, answer, field_is(block, "what", "too large"));
	if (field_is(block, "what", "metered"))
		show_metered_check_path(problems, answer);
	for (size_t i = 0; i < ARRAY_LEN(obstacles); i++) {
		if (!field_is(block, "what", obstacles[i].what))
			continue;
		const char *wait =
			field_is(block, "what", "unsealed") ? commit_wait_text(answer) : nullptr;
		json_t *p = problem_add(problems, obstacles[i].kind, "%s%s%s",
					wait ? wait : obstacles[i].before, field_text(block, "who"),
					obstacles[i].after);
		const char *key = obstacles[i].argument == PATH ? "path" : "folder";

		if (obstacles[i].kind == PROBLEM_UNAVAILABLE && !show_lost_may_restore(answer)) {
			fix_offer(p, "For advice, run", FIX_STATUS, field_text(answer, "folder"));
			continue;
		}
		if (obstacles[i].argument == NOTHING)
			problem_fix(p, "Run", "peerfs %s", obstacles[i].command);
		else
			problem_fix(p, "Run", "peerfs %s %s", obstacles[i].command,
				    output_quote(field_text(answer, key)));
		if (obstacles[i].kind == PROBLEM_UNAVAILABLE && !awaits_keeper(answer))
			safety_offer_restore(p, field_text(answer, "folder"));
	}
}

static void add_claim(json_t *problems, const json_t *claim, const char *path)
{
	if (!claim)
		return;
	const bool is_mine = field_flag(claim, "mine");
	const bool is_lock = field_flag(claim, "lock");
	json_t *p = problem_add(problems, is_lock ? PROBLEM_LOCKED : PROBLEM_CLAIMED,
				"%s %s %s, so it is read-only %s",
				is_lock ? "locked by a program on" : "claimed by",
				field_text(claim, "name"),
				wording_age(field_number(claim, "since_ms")).text,
				is_mine ? "on other computers" : "here");

	if (is_lock)
		problem_fix(p, "Close that program, or run", "peerfs release --force %s",
			    output_quote(path));
	else
		problem_fix(p,
			    is_mine ? "When you are done, run" : "If that claim is abandoned, run",
			    "peerfs release %s%s", is_mine ? "" : "--force ", output_quote(path));
}

static bool has_block(const json_t *answer, const char *what)
{
	const json_t *blocks = json_object_get(answer, "blocks");

	for (size_t i = 0; i < json_array_size(blocks); i++)
		if (field_is(json_array_get(blocks, i), "what", what))
			return true;
	return false;
}

static void add_deferred(json_t *problems, const json_t *sum)
{
	if (!field_number(sum, "files"))
		return;
	json_t *p = problem_add(problems, PROBLEM_WAITING, "%s " DIAGNOSE_DEFERRED,
				wording_files(sum, "is", "are").text);

	problem_fix(p, "Run", "peerfs peers");
}

/* Print the problems that affect a path.  Returns true if there are any. */
static bool print_obstacles(const json_t *answer)
{
	json_t *problems = json_array();
	const json_t *block;
	size_t i;

	json_array_foreach(json_object_get(answer, "blocks"), i, block)
	{
		add_obstacle(problems, block, answer);
	}
	add_claim(problems, json_object_get(answer, "claim"), field_text(answer, "path"));
	diagnose_unavailable(problems, answer);
	diagnose_health(problems, json_object_get(answer, "health"), field_text(answer, "folder"));
	add_deferred(problems, json_object_get(answer, "deferred"));
	if (has_block(answer, "offline") || has_block(answer, "paused"))
		causes_withhold_last_resorts(problems);
	problem_print_all(problems);
	const bool any = json_array_size(problems) > 0;

	json_decref(problems);
	return any;
}

static bool has_failed_read(const json_t *answer)
{
	return field_text(answer, "last_failure")[0] &&
	       field_number(answer, "local") < field_number(answer, "size");
}

/* Only a keeper itself knows why it could not supply a file.  Returns true if one is named. */
static bool refer_to_keeper(const json_t *answer)
{
	const json_t *holder;
	size_t i;

	if (!has_failed_read(answer))
		return false;
	json_array_foreach(json_object_get(answer, "holders"), i, holder)
	{
		if (!field_is(holder, "as", "keeper") || !field_flag(holder, "connected"))
			continue;
		output_say("  if that happens again, %s may be unable to read its disk or its "
			   "bucket. On that computer, run: peerfs status",
			   field_text(holder, "name"));
		return true;
	}
	return false;
}

static void print_last_failure(const json_t *answer)
{
	if (has_failed_read(answer))
		output_say("  the last read failed at %s: %s",
			   wording_time(field_number(answer, "last_failure_ms")).text,
			   field_text(answer, "last_failure"));
}

/* ---- ignore rules ---- */

static void print_rule(const char *before, const json_t *ignored, const char *after)
{
	if (field_text(ignored, "file")[0])
		output_say("  %s line %llu of %s: %s%s", before,
			   (unsigned long long)field_number(ignored, "line"),
			   field_text(ignored, "file"), field_text(ignored, "pattern"), after);
	else if (field_text(ignored, "builtin")[0])
		output_say("  %s the built-in rule for %s%s", before,
			   field_text(ignored, "builtin"), after);
	else
		output_say("  %s the rule that .peerfsignore.local is never shared%s", before,
			   after);
}

static void print_ignored(const json_t *ignored, const char *path)
{
	const bool matches = field_flag(ignored, "matches");
	const bool stays_here = field_flag(ignored, "stays_here");

	if (matches && stays_here)
		print_rule("ignored by", ignored, "");
	else if (matches && field_flag(ignored, "exists"))
		print_rule("shared despite", ignored,
			   " (it is older than the rule, or from another computer)");
	else if (matches)
		print_rule("it would be ignored by", ignored, "");
	else if (stays_here && field_flag(ignored, "rules_behind"))
		output_say("  no known rule matches it");
	else if (field_flag(ignored, "orphaned"))
		output_say("  no rule matches it now. Another computer may have removed its rule.");
	else if (stays_here)
		output_say("  no rule matches it now. To share it, run: peerfs ignore apply %s",
			   output_quote(path));
	else if (field_text(ignored, "file")[0])
		print_rule("not ignored, because of", ignored, "");
	if (field_flag(ignored, "file_removed"))
		output_say("  that file was removed. To end its rules, create an empty one.");
	if (field_text(ignored, "conflict_copy")[0])
		output_say(
			"  that holds until the conflict of %s is resolved. Run: peerfs conflicts",
			field_text(ignored, "conflict_copy"));
	if (field_flag(ignored, "hides"))
		output_say(
			"  it hides a shared entry of the same name. Rename it to see that entry.");
	if (field_flag(ignored, "rules_behind"))
		output_say("  no connected computer has the newest .peerfsignore, so new files "
			   "stay on this computer for now");
}

/* ---- the commands ---- */

static void print_residency(const json_t *answer)
{
	const uint64_t local = field_number(answer, "local"), size = field_number(answer, "size");
	const char *path = field_text(answer, "path");
	char files[sizeof(struct phrase) + 2] = "";

	if (field_is(answer, "type", "dir"))
		(void)snprintf(files, sizeof(files), "%s, ",
			       format_count(field_number(answer, "files"), "file", "files").text);
	else if (!field_is(answer, "type", "file"))
		(void)snprintf(files, sizeof(files), "%s, ", field_text(answer, "type"));
	if (local >= size)
		output_say("%s: local (%s%s, all on this computer)", path, files,
			   format_bytes(size).text);
	else if (local == 0)
		output_say("%s: remote (%s%s, none of it on this computer)", path, files,
			   format_bytes(size).text);
	else
		output_say("%s: partial (%s%s, %s on this computer)", path, files,
			   format_bytes(size).text, format_bytes(local).text);
	if (json_object_get(answer, "in_bucket"))
		output_say("  %s%s in this computer's bucket",
			   format_bytes(field_number(json_object_get(answer, "in_bucket"), "bytes"))
				   .text,
			   local ? " more is" : " is");
}

void show_path(const json_t *answer)
{
	print_residency(answer);
	safety_print(answer, "  ");
	if (field_flag(answer, "conflict_copy"))
		output_say(
			"  it is a conflict copy. Rename or remove it when you are done with it.");
	else if (field_flag(answer, "conflict"))
		output_say("  it has a conflict. Run: peerfs conflicts");
	print_last_failure(answer);
	(void)print_obstacles(answer);
}

static void print_why(const json_t *answer)
{
	if (field_text(answer, "author")[0])
		output_say("  last written by %s, modified %s",
			   wording_author(answer, "author", "stored_for").text,
			   wording_time(field_number(answer, "modified_ms")).text);
	if (field_is(answer, "pin", "keep"))
		output_say("  pinned");
	else if (field_is(answer, "pin", "inherited"))
		output_say("  pinned through a parent directory");
	print_ignored(json_object_get(answer, "ignored"), field_text(answer, "path"));
	const bool awaits_guest = show_guests_explain_path(answer);
	const bool awaits_team = show_as_guest_explain_path(answer);

	print_holders(answer);
	print_last_failure(answer);
	const bool names_keeper = refer_to_keeper(answer);
	const bool awaits_copy = show_ready_explain_path(answer);

	if (field_text(answer, "older_version_command")[0])
		output_say("  an older %s is on this computer. To open it, run: %s",
			   field_is(answer, "type", "dir") ? "complete state" : "version",
			   field_text(answer, "older_version_command"));
	if (print_obstacles(answer))
		return;
	if (names_keeper)
		return;
	if (awaits_copy)
		return;
	if (awaits_guest)
		return;
	if (awaits_team)
		return;
	/* For a directory, the daemon does not look for the devices that have its files. */
	if (field_is(answer, "type", "dir") &&
	    field_number(answer, "local") < field_number(answer, "size"))
		return;
	output_say("  nothing blocks it");
}

/* Print a line about the files under key, if there are any.  The text follows "is" or "are". */
static void print_sum(const json_t *answer, const char *key, const char *text, const char *command,
		      const char *suffix)
{
	const json_t *sum = json_object_get(answer, key);

	if (!field_number(sum, "files"))
		return;
	if (command)
		output_say("  %s %s. Run: peerfs %s %s%s", wording_files(sum, "is", "are").text,
			   text, command, output_quote(field_text(answer, "path")), suffix);
	else
		output_say("  %s %s", wording_files(sum, "is", "are").text, text);
}

/* Say that the absent files of a pinned path are being fetched, or why they are not. */
static void print_fetching(const json_t *answer)
{
	static const char *const reasons[][2] = {
		{"paused", "the folder is paused. Run: peerfs resume"},
		{"offline", "no other computer is connected. Run: peerfs peers"},
		{"offline holder",
		 "no computer that is known to have it is connected. Run: peerfs peers"},
		{"no space", "there is not enough free space. Run: peerfs status"},
	};
	const json_t *absent = json_object_get(answer, "absent");

	for (size_t i = 0; i < ARRAY_LEN(reasons) && field_number(absent, "files"); i++) {
		if (!has_block(answer, reasons[i][0]))
			continue;
		output_say("  %s pinned, but cannot be fetched yet: %s",
			   wording_files(absent, "is", "are").text, reasons[i][1]);
		return;
	}
	print_sum(answer, "absent", "being fetched", "wait", " --pulled");
}

static void print_usage(const json_t *answer, bool local)
{
	(void)printf("%s\t", format_bytes(field_number(answer, local ? "local" : "size")).text);
	output_say("%s", field_text(answer, "path"));
	if (local)
		return;
	safety_print(answer, "  ");
	show_originals_usage(answer);
	show_space_usage(answer);
}

bool show_is_renewing(const json_t *survey)
{
	const json_t *renewing = json_object_get(json_object_get(survey, "unkept"), "renewing");
	const uint64_t held = field_number(json_object_get(survey, "held"), "files");

	return held && held <= field_number(renewing, "files");
}

void show_nearby(const json_t *answer, const char *command, bool local)
{
	const json_t *ignored = json_object_get(answer, "ignored");
	const bool evicts = strcmp(command, "evict") == 0;

	if (strcmp(command, "du") == 0) {
		print_usage(answer, local);
		return;
	}
	if (!json_object_get(answer, "size")) {
		output_say("%s: %s", field_text(answer, "path"),
			   field_flag(ignored, "exists") ? "on this computer only"
							 : "does not exist");
		print_ignored(ignored, field_text(answer, "path"));
		(void)print_obstacles(answer);
		return;
	}
	print_residency(answer);
	if (strcmp(command, "why") == 0)
		print_why(answer);
	if (strcmp(command, "holders") == 0)
		print_holders(answer);
	if (strcmp(command, "pin") == 0)
		print_fetching(answer);
	if (evicts || strcmp(command, "keep") == 0)
		print_sum(answer, "held",
			  show_is_renewing(answer)
				  ? "not evicted until another computer has confirmed its full "
				    "copy again"
				  : "not evicted until enough full copies have the contents",
			  "holders", "");
	if (!evicts)
		return;
	print_sum(answer, "pinned", "pinned", "unpin", "");
	print_sum(answer, "kept", "kept by this computer", "keep", " none");
	print_sum(answer, "open", "open in a program", NULL, "");
}

static void print_scrubbed(const json_t *folder)
{
	const uint64_t found = field_number(folder, "found"), left = field_number(folder, "left");
	const bool lacks_contents =
		field_number(folder, "damaged") || field_number(folder, "missing");
	const json_t *file;
	size_t i;

	output_say("%s: verified %s; %s%s", field_text(folder, "name"),
		   format_bytes(field_number(folder, "bytes")).text,
		   found || left
			   ? format_count(MAX(found, left), "damaged block", "damaged blocks").text
		   : field_flag(folder, "store_damaged") ? "the journal is damaged"
		   : lacks_contents                      ? "contents are missing"
							 : "no damage found",
		   found && !left ? ", repaired" : "");
	if (left)
		output_say("  %s be repaired until a computer with a good copy connects",
			   format_count(left, "block cannot", "blocks cannot").text);
	if (left && field_number(folder, "damaged")) /* a helper cannot tell */
		output_say("  %s affected", format_count(field_number(folder, "damaged"),
							 "current file is", "current files are")
						    .text);
	json_array_foreach(json_object_get(folder, "damaged_paths"), i, file)
	{
		output_say("  damaged: %s", field_text(file, "path"));
	}
	json_array_foreach(json_object_get(folder, "missing_paths"), i, file)
	{
		output_say("  incomplete: %s", field_text(file, "path"));
	}
}

void show_scrubbed(const json_t *answer)
{
	const json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(answer, "folders"), i, folder) print_scrubbed(folder);
}
