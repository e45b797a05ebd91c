// SPDX-License-Identifier: MIT
/*
 * safety.c - say what the loss of one device would cost
 *
 * A folder is safe if each file is in two places.  A place is this device or a keeper that is not
 * silent.  The daemon sorts the files that no other keeper has into classes; see verdict.h.
 */
#include "cli/status/safety.h"
#include "base/duration.h"
#include "cli/status/absence.h"
#include "cli/status/doubts.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/second_admin.h"
#include "cli/status/show_dates.h"
#include "cli/status/show_lost.h"
#include "cli/status/show_paper.h"
#include "cli/status/wording.h"
#include "cli/term/output.h"
#include "codec/manifest.h"
#include "os/clock.h"
#include "os/field.h"

static const struct {
	const char *key;
	enum problem_kind kind;
	const char *singular, *plural; /* what follows "is" and "are" */
	const char *detail;
} classes[] = {
	{"no_holder", PROBLEM_NO_HOLDER, "not on this computer, and its author has left",
	 "not on this computer, and their authors have left",
	 "No other computer is known to have the contents, unless it has read or pinned them."},
	{"this_device_only", PROBLEM_THIS_DEVICE_ONLY, "only on this computer",
	 "only on this computer",
	 "No other copy is known. Computers do not report what they have read or pinned."},
	{"also_elsewhere", PROBLEM_NO_KEEPER, "also on other computers, but no full copy has it",
	 "also on other computers, but no full copy has them",
	 "A large file is assumed to be on the computer that wrote it."},
	{"unknown", PROBLEM_NO_KEEPER,
	 "on this computer and no full copy has it; other copies are unknown",
	 "on this computer and no full copy has them; other copies are unknown", NULL},
	{"unconfirmed", PROBLEM_NO_KEEPER, "in a full copy that has not confirmed it lately",
	 "in full copies that have not confirmed them lately",
	 "The contents are probably still there."},
	{"renewing", PROBLEM_NO_KEEPER, "in a full copy that has yet to confirm it again",
	 "in full copies that have yet to confirm them again",
	 "That is necessary when full copies are added or given up, and happens at the next "
	 "contact."},
	{"not_here", PROBLEM_NO_KEEPER, "not on this computer, and no full copy has confirmed it",
	 "not on this computer, and no full copy has confirmed them", NULL},
	{"kept_here", PROBLEM_ONLY_KEEPER, "kept by this computer and in no other full copy",
	 "kept by this computer and in no other full copy",
	 "Other computers may evict their copies."},
};

static const char *class_text(size_t index, const json_t *sum)
{
	return field_number(sum, "files") == 1 ? classes[index].singular : classes[index].plural;
}

static bool may_keep(const json_t *device)
{
	return field_is(device, "role", "writer") || field_is(device, "role", "admin");
}

static bool fits_here(const json_t *folder)
{
	const json_t *safety = json_object_get(folder, "safety");
	const uint64_t free_bytes = field_number(
		folder, json_object_get(folder, "keep_room") ? "keep_room" : "store_free");

	if (json_object_get(safety, "missing_bytes")) /* Holes take no space. */
		return field_number(safety, "missing_bytes") <= free_bytes;
	return field_number(folder, "size") <= field_number(folder, "local") + free_bytes;
}

static void offer_copy_here(json_t *problem, const json_t *folder)
{
	fix_offer(problem, "To have every file on this computer, run",
		  may_keep(folder) ? FIX_KEEP_ALL : FIX_PIN, field_text(folder, "name"));
}

static void offer_new_device(json_t *problem, const json_t *folder)
{
	const json_t *offer = json_array_get(json_object_get(folder, "offers_sent"), 0);
	const char *name = field_text(folder, "name");
	char label[160];

	(void)snprintf(label, sizeof(label), "The invitation waits for %s. To accept it, run there",
		       field_text(offer, "to"));
	if (offer)
		problem_fix(problem, label, "peerfs join --offer %s", output_quote(name));
	else if (field_number(folder, "members") < 2)
		fix_offer(problem, "To add a second computer", FIX_INVITE, name);
	else if (field_is(folder, "role", "admin"))
		fix_offer(problem, "To add another computer", FIX_INVITE, name);
	else
		fix_offer(problem, "To add another computer, run on an admin", FIX_INVITE, name);
}

/* Advise one more keeper.  A device that is a keeper already is no candidate. */
static void offer_other_keeper(json_t *problem, const json_t *folder, const json_t *members)
{
	const json_t *member, *candidate = NULL;
	char label[160] = "On another computer with enough space, run";
	size_t i, count = 0;

	json_array_foreach(members, i, member)
	{
		if (!may_keep(member) || field_flag(member, "keeper") ||
		    doubts_is_revoked(folder, member) || show_dates_has_ended(member))
			continue;
		count++;
		candidate = member;
	}
	if (!count && absence_any_lapsed(members)) {
		fix_offer(problem,
			  "A computer with a full copy must be reached. To see who is connected",
			  FIX_DEVICES);
		return;
	}
	if (!count) {
		offer_new_device(problem, folder);
		return;
	}
	if (count == 1)
		(void)snprintf(label, sizeof(label),
			       "For a second copy, if it has the space, run on %s",
			       wording_member(candidate));
	problem_fix(problem, label, "peerfs keep %s all", output_quote(field_text(folder, "name")));
}

static void offer_all_directories(json_t *problem, const json_t *folder)
{
	problem_fix(problem, "If a computer keeps only some directories, run there",
		    "peerfs keep %s all", output_quote(field_text(folder, "name")));
}

static void offer_keeper(json_t *problem, const json_t *folder, const json_t *members)
{
	const bool can_become_keeper = may_keep(folder) && !field_flag(folder, "keeps");
	const bool can_download = field_number(folder, "connected") && fits_here(folder);

	if (can_become_keeper && can_download)
		offer_copy_here(problem, folder);
	offer_other_keeper(problem, folder, members);
}

void safety_offer_restore(json_t *problem, const char *path)
{
	fix_offer(problem,
		  "Only if their computer is gone for good, replace all unreadable files by older "
		  "versions",
		  FIX_RESTORE_UNREADABLE, path);
	problem_mark_last_resort(problem);
}

/* Count the other keepers that can take files. */
static uint64_t count_living_keepers(const json_t *folder, const json_t *members)
{
	uint64_t count = MAX(field_number(folder, "keepers"),
			     field_number(json_object_get(folder, "safety"), "keepers"));

	for (size_t i = 0; count && i < json_array_size(members); i++)
		count -= field_flag(json_array_get(members, i), "silent") ||
			 field_flag(json_array_get(members, i), "full");
	return count;
}

/* Return true if a keeper has been unreachable for a week, and the others cannot do without it.
 * This does not ask whether the folder is safe, which changes with every save. */
static bool needs_lapsed_keeper(const json_t *folder, const json_t *members)
{
	const json_t *safety = json_object_get(folder, "safety");
	const json_t *unconfirmed =
		json_object_get(json_object_get(safety, "unkept"), "unconfirmed");
	const uint64_t others = count_living_keepers(folder, members);
	const uint64_t keepers = others + field_flag(folder, "keeps");

	if (!absence_any_lapsed(members))
		return false;
	if (!others) /* New work gets no second copy. */
		return true;
	if (keepers < field_number(folder, "copies_wanted"))
		return true;
	if (field_number(unconfirmed, "files")) /* No other keeper has them. */
		return true;
	return keepers < 2 && json_array_size(json_object_get(safety, "only_on")) > 0;
}

static void offer_for_lost_files(json_t *problem, const json_t *folder)
{
	const json_t *safety = json_object_get(folder, "safety");
	const char *name = field_text(folder, "name");

	if (field_number(folder, "connected"))
		fix_offer(problem, "To ask the connected computers", FIX_FETCH, name);
	else if (field_number(folder, "members") > 1)
		fix_offer(problem, "Another computer may have read them. To see who is absent",
			  FIX_DEVICES_OF, name);
	show_lost_offer_fixes(problem, safety);
	if (show_lost_may_restore(safety))
		safety_offer_restore(problem, name);
	if (field_text(safety, "git_command")[0])
		problem_fix(problem, "To get that state of the repository", "%s",
			    field_text(safety, "git_command"));
	if (!json_array_size(json_object_get(problem, "fixes")))
		fix_offer(problem, "To list the lost files", FIX_SCRUB, name);
}

static void offer_fixes(json_t *problem, const json_t *folder, const json_t *members)
{
	const json_t *safety = json_object_get(folder, "safety");
	const char *name = field_text(folder, "name");
	const uint64_t keepers = count_living_keepers(folder, members);

	if (problem_kind_of(problem) == PROBLEM_NO_HOLDER) {
		offer_for_lost_files(problem, folder);
		return;
	}
	if (!field_flag(safety, "whole"))
		fix_offer(problem, "To check every file", FIX_COUNT, name);
	if (keepers)
		fix_offer(problem, "To wait for a full copy", FIX_WAIT_COPY, name);
	if (!keepers)
		offer_keeper(problem, folder, members);
	else if (field_flag(safety, "needs_keeper"))
		offer_all_directories(problem, folder);
}

static void name_lost_files(json_t *problem, const json_t *safety, uint64_t count)
{
	json_auto_t *text = show_lost_describe(safety, count);
	const char *detail = field_text(problem, "detail");

	if (text)
		problem_explain(problem, "%s%s%s", detail, detail[0] ? " " : "",
				json_string_value(text));
}

static bool misses_a_member(const json_t *members)
{
	for (size_t i = 0; i < json_array_size(members); i++)
		if (!wording_is_reachable(json_array_get(members, i)))
			return true;
	return false;
}

/* Let a problem's files be added to those of other folders.  Its group must follow "are". */
static void set_sum(json_t *problem, const json_t *sum, bool is_complete)
{
	field_set_number(problem, "files", field_number(sum, "files"));
	field_set_number(problem, "bytes", field_number(sum, "bytes"));
	field_set_flag(problem, "at_least", !is_complete);
}

/* Add one problem for each class that has files.  Returns true if there is any. */
static bool check_classes(json_t *problems, const json_t *folder, const json_t *members)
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

		/* The details are about large files that connected members may have. */
		if (classes[i].detail && field_number(folder, "connected") &&
		    field_number(sum, "bytes") > INLINE_BYTES_MAX)
			problem_explain(p, "%s", classes[i].detail);
		if (classes[i].kind == PROBLEM_NO_HOLDER) {
			name_lost_files(p, safety, field_number(sum, "files"));
		} else {
			problem_group(p, "%s", classes[i].plural);
			set_sum(p, sum, field_flag(safety, "whole"));
		}
		if (strcmp(classes[i].key, "not_here") == 0 &&
		    field_number(folder, "members") < 2) {
			problem_explain(p, "No other computer is left. Restore such files from a "
					   "backup, or remove them.");
			fix_offer(p, "To list the lost files", FIX_SCRUB,
				  field_text(folder, "name"));
		} else {
			offer_fixes(p, folder, members);
		}
		if (strcmp(classes[i].key, "unconfirmed") == 0)
			field_set_flag(p, "lapsed", true);
		if (strcmp(classes[i].key, "not_here") == 0 && misses_a_member(members))
			safety_offer_restore(p, field_text(folder, "name"));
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
		return problem_add(problems, PROBLEM_NO_KEEPER, "no other full copy has %s%s (%s)",
				   field_flag(safety, "whole") ? "" : "at least ",
				   format_count(files, "file", "files").text,
				   format_bytes(field_number(safety, "only_here_bytes")).text);
	if (!field_flag(safety, "whole"))
		return problem_add(problems, PROBLEM_NO_KEEPER,
				   "not all files are known to be in a full copy");
	if (field_number(safety, "keepers"))
		return problem_add(problems, PROBLEM_NO_KEEPER,
				   "no full copy has confirmed the latest changes");
	if (field_number(folder, "files") && !field_flag(folder, "keeps"))
		return problem_add(problems, PROBLEM_NO_KEEPER, "the folder has no full copy");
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
					"the latest SQLite commits in %s are only on this computer",
					field_text(database, "path"));

		if (field_is(database, "state", "stuck"))
			problem_explain(p, "peerfs cannot apply its journal. Open the database "
					   "with its program, and close it.");
		else
			fix_offer(p, "To send them now", FIX_WAIT_PUSHED,
				  field_text(folder, "name"));
	}
}

json_t *safety_describe_single(const json_t *folder)
{
	const json_t *safety = json_object_get(folder, "safety");
	const json_t *list = json_object_get(safety, "only_on");
	uint64_t bytes = 0;

	for (size_t i = 0; i < json_array_size(list); i++)
		bytes += field_number(json_array_get(list, i), "bytes");
	if (!bytes)
		return NULL;
	return json_sprintf("%s%s are only on %s", field_flag(safety, "counted") ? "" : "at least ",
			    format_bytes(bytes).text,
			    json_array_size(list) > 1 ? "one computer"
						      : wording_member(json_array_get(list, 0)));
}

static bool may_have_uncounted_single_copies(const json_t *safety)
{
	if (field_flag(safety, "safe"))
		return false;
	if (field_flag(safety, "counted")) /* "only_on" has them all. */
		return false;
	if (json_object_get(safety, "count_progress")) /* The running count will find them. */
		return false;
	return field_number(safety, "copies") == 1;
}

static void offer_second_keeper(json_t *problem, const json_t *folder, const json_t *members)
{
	const char *name = field_text(folder, "name");

	if (count_living_keepers(folder, members) < 2) {
		offer_other_keeper(problem, folder, members);
		return;
	}
	fix_offer(problem, "To wait for the second full copy", FIX_WAIT_TWO_COPIES, name);
	offer_all_directories(problem, folder);
}

static void check_single_copies(json_t *problems, const json_t *folder, const json_t *members)
{
	const json_t *safety = json_object_get(folder, "safety"), *sum;
	const char *name = field_text(folder, "name");
	json_t *p = NULL;
	size_t i;

	json_array_foreach(json_object_get(safety, "only_on"), i, sum)
	{
		p = problem_add(problems, PROBLEM_SINGLE_COPY, "%s%s only on %s",
				field_flag(safety, "counted") ? "" : "at least ",
				wording_files(sum, "is", "are").text, wording_member(sum));
		problem_group(p, "only on %s", wording_member(sum));
		set_sum(p, sum, field_flag(safety, "counted"));
		if (needs_lapsed_keeper(folder, members)) /* It probably has the files too. */
			field_set_flag(p, "lapsed", true);
		if (!fits_here(folder) || field_flag(folder, "no_room"))
			offer_second_keeper(p, folder, members);
		else if (field_flag(folder, "keeps") && (field_flag(folder, "fetching") ||
							 field_number(folder, "files_postponed")))
			fix_offer(p, "To wait for the download", FIX_WAIT_PULLED, name);
		else
			offer_copy_here(p, folder);
	}
	if (p || !may_have_uncounted_single_copies(safety))
		return;
	p = problem_add(problems, PROBLEM_SINGLE_COPY, "some files may be in only one full copy");
	fix_offer(p, "To check every file", FIX_COUNT, name);
}

static void check_evicted_copies(json_t *problems, const json_t *folder, const json_t *members)
{
	if (!field_flag(folder, "evicted_second_copy"))
		return;
	json_t *p = problem_add(
		problems, PROBLEM_EVICTED_SECOND_COPY,
		"to free space, this computer has evicted files that only one full copy has");

	offer_second_keeper(p, folder, members);
}

static void offer_retirement(json_t *p, const json_t *folder, const json_t *member,
			     const json_t *members)
{
	fix_offer(p,
		  field_is(folder, "role", "admin")
			  ? "If it is gone for good, give up what only it has"
			  : "If it is gone for good, an admin can give up what only it has",
		  FIX_RETIRE, wording_member_word(member, members).text,
		  field_text(folder, "name"));
	problem_mark_last_resort(p);
}

/* A restart repairs a store that was moved or restored, and the keeper's own status says how.  So
 * unless its disk has failed, it must have been unreachable for a day too. */
static bool may_be_gone_for_good(const json_t *stopped_keeper)
{
	const uint64_t seen_ms = MAX(field_number(stopped_keeper, "last_seen_ms"),
				     field_number(stopped_keeper, "heard_ms"));

	if (field_is(stopped_keeper, "store_problem", "disk_failed"))
		return true;
	return clock_wall_ms() - (int64_t)seen_ms >= DAY_MS;
}

/* Returns true if the keeper has stopped. */
static bool check_keeper_store(json_t *problems, const json_t *folder, const json_t *member,
			       const json_t *members)
{
	static const struct {
		const char *state;
		enum problem_kind kind;
		const char *text, *label, *command;
	} states[] = {
		{"gone", PROBLEM_KEEPER_STOPPED, "has lost files of its store",
		 "Check that its disks are mounted, then run", "status"},
		{"disk_failed", PROBLEM_KEEPER_STOPPED, "has stopped because its disk failed",
		 "Check or replace the disk, then run", "status"},
		{"stopped", PROBLEM_KEEPER_STOPPED, "has stopped on an error", "Run", "status"},
		{"bucket_failing", PROBLEM_KEEPER_BUCKET, "cannot use its bucket", "Run", "status"},
		{"damaged", PROBLEM_KEEPER_DAMAGED, "has damaged data",
		 "Check its disk. To repair or list the files, run", "scrub"}};
	char label[256];

	for (size_t i = 0; i < ARRAY_LEN(states); i++) {
		if (!field_is(member, "store_problem", states[i].state))
			continue;
		const bool has_stopped = states[i].kind == PROBLEM_KEEPER_STOPPED;
		json_t *p = problem_add(problems, states[i].kind, "%s %s%s", wording_member(member),
					states[i].text,
					has_stopped ? ", so its copies do not count" : "");

		problem_group(p, "%s", field_text(p, "text"));
		(void)snprintf(label, sizeof(label), "%s on %s", states[i].label,
			       wording_member(member));
		problem_fix(p, label, "peerfs %s %s", states[i].command,
			    output_quote(field_text(folder, "name")));
		if (has_stopped && may_be_gone_for_good(member))
			offer_retirement(p, folder, member, members);
		return has_stopped;
	}
	return false;
}

static void note_absent_keeper(json_t *problems, const json_t *keeper)
{
	json_t *p =
		problem_add(problems, PROBLEM_ABSENT_KEEPER,
			    "%s has been away for a week or more; other computers keep the files",
			    wording_member(keeper));

	problem_group(p, "%s", field_text(p, "text"));
	fix_offer(p, "To see when it was last connected", FIX_DEVICES);
}

static void check_member(json_t *problems, const json_t *folder, const json_t *member,
			 const json_t *members)
{
	const uint64_t heard_ms = field_number(member, "heard_ms");
	const bool has_lapsed = absence_has_lapsed(member);
	json_t *p;

	if (doubts_is_revoked(folder, member)) /* Nobody should switch it on or repair it. */
		return;
	if (show_dates_has_ended(member)) /* Its problem has the two commands that help. */
		return;
	if (check_keeper_store(problems, folder, member, members))
		return;
	if (has_lapsed && needs_lapsed_keeper(folder, members)) {
		p = absence_add_silent(problems, folder, member);
	} else if (field_flag(member, "silent") && !has_lapsed) {
		p = problem_add(problems, PROBLEM_SILENT_KEEPER,
				"%s has lost its address to another computer, so its full copy "
				"does not count",
				wording_member(member));
	} else if (heard_ms && !wording_is_reachable(member) &&
		   clock_wall_ms() - (int64_t)heard_ms > 90 * DAY_MS) {
		p = problem_add(problems, PROBLEM_LONG_ABSENT,
				"%s has not been heard from for 90 days or more",
				wording_member(member));
		problem_group(p, "%s", field_text(p, "text"));
		problem_explain(p, "Old versions are kept for it. Retiring it frees them, but can "
				   "cost the edits that it has not sent.");
	} else {
		if (has_lapsed)
			note_absent_keeper(problems, member);
		return;
	}
	fix_offer(p, "Switch it on. If it has a new address", FIX_ADD_ADDRESS);
	offer_retirement(p, folder, member, members);
}

/* All private folders share one note (digest.c), because one command covers them all. */
static void advise_key(json_t *problem, const char *label, const json_t *folder)
{
	if (!show_paper_is_needed(folder)) {
		fix_offer(problem, label, FIX_RECOVERY, field_text(folder, "name"));
		return;
	}
	field_set_text(problem, "paper_need", field_text(folder, "paper_need"));
	problem_group(problem, "not covered by a recovery paper");
	show_paper_advise(problem, folder);
}

static void check_admins(json_t *problems, const json_t *folder, const json_t *members)
{
	const char *admin = field_is(folder, "role", "admin") ? "this computer" : NULL;
	const bool has_one_admin = field_number(json_object_get(folder, "safety"), "admins") == 1;
	const bool lacks_paper =
		admin && show_paper_is_needed(folder) && !field_flag(folder, "recovery_key");

	if ((lacks_paper || field_flag(folder, "recovery_key_missing")) && !has_one_admin) {
		advise_key(problem_add(problems, PROBLEM_NO_RECOVERY_KEY, "not covered by %s",
				       lacks_paper ? "a recovery paper" : "your recovery keys"),
			   "To add a key", folder);
		return;
	}
	for (size_t i = 0; !admin && i < json_array_size(members); i++) {
		const json_t *member = json_array_get(members, i);

		if (field_is(member, "role", "admin") && !doubts_is_revoked(folder, member))
			admin = wording_member(member);
	}
	if (!admin || !has_one_admin)
		return;
	json_t *p = problem_add(problems, PROBLEM_SINGLE_ADMIN,
				"%s is the only admin, and there is no recovery paper", admin);

	advise_key(p,
		   field_is(folder, "role", "admin") ? "Add a second admin, or run"
						     : "Add a second admin, or run there",
		   folder);
	if (field_is(folder, "role", "admin") && field_flag(folder, "lacks_second_admin"))
		(void)second_admin_offer_keeper(p, folder, members);
}

static void check_outdated_databases(json_t *problems, const json_t *facts)
{
	const char *mount = field_text(facts, "mount");
	const json_t *database;
	size_t i;

	json_array_foreach(json_object_get(facts, "outdated_databases"), i, database)
	{
		const char *path = field_text(database, "path");
		json_t *p = problem_add(
			problems, PROBLEM_OUTDATED_DATABASE,
			"%s is open on an outdated version: restart the program that uses it",
			path[0] ? output_quote(path) : "a deleted database");

		problem_explain(p, "The program does not see the newer data, and what it saves "
				   "causes a conflict.");
		if (mount[0])
			problem_fix(p, "To list the programs that use the folder", "fuser -vm %s",
				    output_quote(mount));
	}
}

static void check_census(json_t *problems, const json_t *folder)
{
	const json_t *safety = json_object_get(folder, "safety");
	const uint64_t done = field_number(safety, "count_progress");

	if (!json_object_get(safety, "count_progress"))
		return;
	json_t *p = done ? problem_add(problems, PROBLEM_COUNTING,
				       "counting copies: %s of %s files", format_number(done).text,
				       format_number(MAX(done, field_number(folder, "files"))).text)
			 : problem_add(problems, PROBLEM_COUNTING,
				       "the copies of the latest changes are not counted yet");

	problem_group(p, "the copies are being counted");
	if (field_flag(safety, "counted"))
		problem_explain(p, "The other figures are from the previous count.");
	fix_offer(p, "To check every file now", FIX_COUNT, field_text(folder, "name"));
}

void safety_check_folder(json_t *problems, const json_t *folder, const json_t *members)
{
	const json_t *safety = json_object_get(folder, "safety");
	const uint64_t copies = field_number(safety, "copies");
	const uint64_t wanted = field_number(safety, "copies_wanted");
	json_t *p;

	check_outdated_databases(problems, folder);
	if (field_is(folder, "role", "helper"))
		return;
	for (size_t i = 0; i < json_array_size(members); i++)
		check_member(problems, folder, json_array_get(members, i), members);
	if (!safety)
		return;
	check_admins(problems, folder, members);
	check_census(problems, folder);
	check_single_copies(problems, folder, members);
	check_evicted_copies(problems, folder, members);
	check_databases(problems, folder);
	if (copies && copies + field_flag(folder, "keeps") >= wanted)
		return;
	if (copies) {
		p = problem_add(
			problems, PROBLEM_FEW_KEEPERS,
			"the folder should have %s, but only %s everything",
			format_count(wanted, "full copy", "full copies").text,
			format_count(copies + field_flag(folder, "keeps"), "has", "have").text);
		if (count_living_keepers(folder, members) + field_flag(folder, "keeps") < wanted)
			offer_keeper(p, folder, members);
		else
			offer_all_directories(p, folder);
		return;
	}
	if (check_classes(problems, folder, members))
		return;
	p = check_rest(problems, folder);
	if (!p)
		return;
	offer_fixes(p, folder, members);
	if (needs_lapsed_keeper(folder, members) && !field_number(safety, "only_here_files"))
		field_set_flag(p, "lapsed", true);
}

void safety_print(const json_t *answer, const char *indent)
{
	const json_t *unkept = json_object_get(answer, "unkept");
	const json_t *total = json_object_get(answer, "only_here");
	const json_t *single = json_object_get(answer, "single_copy");

	if (field_number(single, "files"))
		output_say("%s%s only in one full copy", indent,
			   field_is(answer, "type", "file")
				   ? "it is"
				   : wording_files(single, "is", "are").text);
	if (!unkept && field_number(total, "files"))
		output_say("%s%s not in any other full copy", indent,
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
