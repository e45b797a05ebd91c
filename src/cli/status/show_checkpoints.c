// SPDX-License-Identifier: MIT
/* show_checkpoints.c - see show_checkpoints.h */
#include "cli/status/show_checkpoints.h"
#include "base/duration.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "os/clock.h"
#include "os/field.h"

#define LONG_ABSENCE_MS (7 * DAY_MS)

static const char *device_of(const json_t *member)
{
	return field_flag(member, "self") ? "this computer" : wording_member(member);
}

static void add_loading(json_t *problems, const json_t *checkpoints, const char *folder)
{
	const uint64_t total = field_number(checkpoints, "total_bytes");
	json_t *p =
		field_is(checkpoints, "activity", "fetching") && total
			? problem_add(problems, PROBLEM_LOADING,
				      "this computer is fetching the list of files: %s of %s",
				      format_bytes(field_number(checkpoints, "fetched_bytes")).text,
				      format_bytes(total).text)
			: problem_add(problems, PROBLEM_LOADING,
				      "this computer is loading the list of files");

	problem_explain(p, "Until it has finished, files are missing or out of date here.");
	if (field_is(checkpoints, "activity", "idle"))
		fix_offer(p,
			  "If this lasts, connect the other computers, or retire those that will "
			  "not return. If all are connected, retire this computer and invite it "
			  "again. To list the members, run",
			  FIX_DEVICES_OF, folder);
	fix_offer(p, "To wait for that, run", FIX_WAIT_LOADED, folder);
}

static void add_mismatch(json_t *problems, const json_t *member, const char *folder)
{
	json_t *p = problem_add(problems, PROBLEM_CHECKPOINT_MISMATCH,
				"%s has computed other files than the admin's checkpoint has",
				device_of(member));

	problem_explain(p,
			"One of the two computers is faulty or has a damaged store. The checkpoint "
			"is not used, so no changes are lost, but the log of changes grows.");
	problem_fix(p, "Stop the daemon on each of the two, and run there", "peerfs fsck %s",
		    output_quote(folder));
	fix_offer(p, "To try again, run on an admin", FIX_COLLECT_ON_ADMIN, folder);
}

static void add_wait_for_members(json_t *problems, const char *folder)
{
	json_t *p = problem_add(problems, PROBLEM_WAITING,
				"old versions are not freed until all computers have confirmed the "
				"changes in the checkpoint that this computer loaded");

	problem_explain(p, "A computer confirms them when it is connected, and has closed the "
			   "files that it was writing when they arrived.");
	fix_offer(p, "To see who is connected, run", FIX_DEVICES_OF, folder);
}

static bool misses_a_member_for_long(const json_t *members)
{
	for (size_t i = 0; i < json_array_size(members); i++) {
		const json_t *member = json_array_get(members, i);
		const int64_t heard_ms = (int64_t)field_number(member, "heard_ms");

		if (wording_is_reachable(member) || !heard_ms)
			continue;
		if (clock_wall_ms() - heard_ms > LONG_ABSENCE_MS)
			return true;
	}
	return false;
}

static void add_wait_for_history(json_t *problems, const char *folder, const json_t *members)
{
	if (!misses_a_member_for_long(members)) { /* This is normal for a while after a join. */
		(void)problem_add(problems, PROBLEM_WAITING,
				  "the history is still being collected from the other computers");
		return;
	}
	json_t *p = problem_add(problems, PROBLEM_WAITING,
				"the history is incomplete until a computer that has it connects");

	problem_explain(
		p,
		"This computer keeps old contents meanwhile, because that history may need them.");
	fix_offer(p, "To see who is absent, run", FIX_DEVICES_OF, folder);
	problem_fix(p, "If a computer is gone for good, an admin can give up what only it has",
		    "peerfs retire DEVICE %s", output_quote(folder));
	problem_mark_last_resort(p);
}

static void add_aftermath(json_t *problems, const json_t *checkpoints, const char *folder,
			  const json_t *members)
{
	json_t *p;

	if (field_flag(checkpoints, "rebuilding"))
		(void)problem_add(
			problems, PROBLEM_WAITING,
			"the list of files is being rebuilt; changes are sent afterwards");
	if (field_is(checkpoints, "history", "fetching"))
		(void)problem_add(problems, PROBLEM_WAITING, "the history is still being fetched");
	if (field_is(checkpoints, "history", "waiting"))
		add_wait_for_history(problems, folder, members);
	if (field_flag(checkpoints, "awaits_members"))
		add_wait_for_members(problems, folder);
	if (!field_flag(checkpoints, "saved_edits_blocked"))
		return;
	p = problem_add(problems, PROBLEM_SAVED_EDITS, "%s from before this computer returned",
			format_count(field_number(checkpoints, "saved_edits"), "edit is left",
				     "edits are left")
				.text);
	problem_explain(p, "They become conflict copies when this computer may write.");
	problem_fix(p, "On an admin's computer, run", "peerfs role DEVICE writer %s",
		    output_quote(folder));
}

void show_checkpoints_diagnose(json_t *problems, const json_t *folder, const json_t *members)
{
	const json_t *checkpoints = json_object_get(folder, "checkpoints"), *member;
	size_t i;

	if (field_flag(checkpoints, "loading"))
		add_loading(problems, checkpoints, field_text(folder, "name"));
	else
		add_aftermath(problems, checkpoints, field_text(folder, "name"), members);
	json_array_foreach(json_object_get(checkpoints, "blockers"), i, member)
	{
		if (field_is(member, "why", "mismatch"))
			add_mismatch(problems, member, field_text(folder, "name"));
	}
}

static bool is_absent(const json_t *member)
{
	return !field_flag(member, "connected") && !field_flag(member, "self");
}

/* Return how a member delays a checkpoint, as words that follow its name. */
static const char *delay_of(const json_t *member)
{
	if (field_is(member, "why", "too_old"))
		return "runs an older version of peerfs";
	if (field_is(member, "why", "mismatch"))
		return "has computed other files for the checkpoint";
	if (field_flag(member, "delays_purge"))
		return "delays a large purge";
	if (is_absent(member))
		return "is not connected";
	if (field_is(member, "why", "no_acknowledgement"))
		return "has not confirmed the latest changes";
	return "has not confirmed the checkpoint";
}

/* Find a member whose delay does not end by itself.  An older version comes first. */
static const json_t *lasting_blocker(const json_t *checkpoints)
{
	const json_t *member, *found = NULL;
	size_t i;

	json_array_foreach(json_object_get(checkpoints, "blockers"), i, member)
	{
		if (field_is(member, "why", "too_old"))
			return member;
		if (!found && (field_is(member, "why", "mismatch") || is_absent(member)))
			found = member;
	}
	return found;
}

json_t *show_checkpoints_summary(const json_t *folder)
{
	const json_t *checkpoints = json_object_get(folder, "checkpoints");
	const json_t *blocker = lasting_blocker(checkpoints);
	const struct phrase since = format_bytes(field_number(checkpoints, "log_bytes"));

	if (!checkpoints || field_flag(checkpoints, "loading") || !wording_is_member(folder))
		return NULL;
	if (blocker)
		return json_sprintf("not truncated, because %s %s", device_of(blocker),
				    delay_of(blocker));
	const json_t *slow = json_array_get(json_object_get(checkpoints, "blockers"), 0);

	if (!field_number(checkpoints, "latest"))
		return slow ? json_sprintf("not truncated, because %s %s", device_of(slow),
					   delay_of(slow))
			    : NULL;
	const struct phrase age = wording_age(field_number(checkpoints, "latest_ms"));

	if (!slow)
		return json_sprintf("%s of changes since the last checkpoint, %s", since.text,
				    age.text);
	return json_sprintf("%s of changes since the last checkpoint, %s; waits for %s, which %s",
			    since.text, age.text, device_of(slow), delay_of(slow));
}

/* Say why gc has made no checkpoint, or has not truncated the log. */
static void print_obstacles(const json_t *checkpoints, const char *folder, bool is_admin)
{
	const json_t *blockers = json_object_get(checkpoints, "blockers"), *member;
	bool has_absent = false;
	size_t i;

	json_array_foreach(blockers, i, member)
	{
		output_say("  %s: %s %s",
			   field_flag(checkpoints, "log_truncated")
				   ? "its newest part stays"
				   : "the log of changes is not truncated",
			   device_of(member), delay_of(member));
		has_absent |= is_absent(member);
	}
	if (has_absent)
		output_say("    This continues when an absent computer next connects. Through a "
			   "helper, each computer must connect several times.");
	if (json_array_size(blockers))
		return;
	if (!field_flag(checkpoints, "enabled"))
		output_say("  the log of changes is not truncated: the folder is in compatible "
			   "mode until an admin runs peerfs 0.10.0 or later");
	else if (field_is(checkpoints, "activity", "awaits_decision"))
		output_say(
			"  no checkpoint is made during a mass change. To see it: peerfs status %s",
			output_quote(folder));
	else if (field_is(checkpoints, "activity", "delays_purge"))
		output_say("  no checkpoint is made while this computer delays a purge");
	else if (!is_admin && field_number(checkpoints, "log_bytes"))
		output_say("  only an admin makes the checkpoints that shorten the log of changes");
	else if (!field_is(checkpoints, "activity", "idle"))
		output_say("  the next checkpoint is completed in the background");
}

void show_checkpoints_collected(const json_t *result)
{
	const json_t *checkpoints = json_object_get(result, "checkpoints");

	if (!checkpoints || field_flag(result, "dry_run"))
		return;
	if (field_flag(checkpoints, "made"))
		output_say("  a checkpoint was made, from which new computers start");
	if (field_flag(checkpoints, "log_truncated"))
		output_say("  the log of changes was truncated");
	if (wording_is_member(result))
		print_obstacles(checkpoints, field_text(result, "name"),
				field_is(result, "role", "admin"));
}
