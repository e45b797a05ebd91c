// SPDX-License-Identifier: MIT
/*
 * check_folder.c - the checks of a folder that build on the diagnosis of "status"
 *
 * Each problem of diagnose_folder() belongs to one check.  A problem becomes a note if the user has
 * chosen it, or if it ends by itself when another device is switched on.  A note without a fix is
 * left out.  The note about another device's recent accident becomes a warning.
 */
#include "cli/doctor/check_folder.h"
#include "cli/adopt/adopt_originals.h"
#include "cli/adopt/adoption.h"
#include "cli/client/setup_record.h"
#include "cli/gateway/gateway_status.h"
#include "cli/status/absence.h"
#include "cli/status/diagnose.h"
#include "cli/status/show_alerts.h"
#include "cli/status/show_dates.h"
#include "cli/status/show_ignore.h"
#include "cli/status/wording.h"
#include "mount/attach.h"
#include "os/field.h"

static size_t count_reachable(const json_t *folder)
{
	const json_t *member;
	size_t i, count = 0;

	json_array_foreach(json_object_get(folder, "other_members"), i, member)
	{
		count += wording_is_reachable(member);
	}
	return count;
}

static bool misses_a_member(const json_t *folder)
{
	return count_reachable(folder) < json_array_size(json_object_get(folder, "other_members"));
}

/* Return true if the folder has enough keepers, which only have to catch up. */
static bool has_enough_keepers(const json_t *folder)
{
	const json_t *safety = json_object_get(folder, "safety"), *member;
	const bool keeps = field_flag(folder, "keeps");
	uint64_t keepers = keeps;
	size_t i;

	json_array_foreach(json_object_get(folder, "other_members"), i, member)
	{
		keepers += field_flag(member, "keeper") && !field_flag(member, "full") &&
			   !field_flag(member, "silent") && !field_flag(member, "distrusted");
	}
	return keepers >= MAX(field_number(safety, "copies_wanted"), (uint64_t)1) &&
	       (keeps || !field_flag(safety, "needs_keeper"));
}

static bool has_full_keeper(const json_t *folder)
{
	const json_t *member;
	size_t i;

	json_array_foreach(json_object_get(folder, "other_members"), i, member)
	{
		if (field_flag(member, "full"))
			return true;
	}
	return false;
}

static bool is_harmless(const struct check *c, enum problem_kind kind)
{
	if (kind == PROBLEM_NOT_MOUNTED)
		return field_text(c->folder, "last_mount")[0] &&
		       !inputs_wants_mount(c->inputs, c->folder);
	if (kind == PROBLEM_THIS_DEVICE_ONLY && (show_ignore_has_former_builds(c->folder) ||
						 json_object_get(c->folder, "personal_at_risk")))
		return false; /* No keeper will ever fetch them. */
	if (kind == PROBLEM_THIS_DEVICE_ONLY || kind == PROBLEM_NO_KEEPER ||
	    kind == PROBLEM_FEW_KEEPERS)
		return field_number(c->folder, "members") < 2 || has_enough_keepers(c->folder);
	return kind == PROBLEM_UNAVAILABLE && misses_a_member(c->folder) &&
	       !has_full_keeper(c->folder);
}

void check_folder_diagnose(struct check *c, enum problem_topic topic)
{
	json_t *problem;
	size_t i;

	if (topic == TOPIC_STORE)
		field_set(c->folder, "originals",
			  adopt_originals_list(field_text(c->folder, "name"), false));
	if (topic == TOPIC_MOUNT && !field_text(c->folder, "last_mount")[0])
		field_set(c->folder, "unfinished_setup", setup_record_load(c->folder));
	diagnose_folder(c->folder, json_object_get(c->folder, "other_members"));
	json_auto_t *alone = json_pack("[O]", c->folder);

	gateway_status_diagnose(alone);
	json_array_foreach(json_object_get(c->folder, "problems"), i, problem)
	{
		const enum problem_kind kind = problem_kind_of(problem);

		if (problem_row(kind)->topic != topic)
			continue;
		if (is_harmless(c, kind))
			problem_make_note(problem);
		if (show_alerts_fails_doctor(problem))
			problem_make_warning(problem);
		if (!field_is(problem, "severity", "note") ||
		    json_array_size(json_object_get(problem, "fixes")))
			(void)json_array_append(c->problems, problem);
	}
}

void check_folder_bucket(struct check *c)
{
	const json_t *bucket = json_object_get(c->folder, "bucket");

	if (!bucket)
		return;
	check_folder_diagnose(c, TOPIC_BUCKET);
	check_ok(c, "the last request to %s succeeded", field_text(bucket, "url"));
}

/* ---- the mount ---- */

static const char *mount_point(const json_t *folder)
{
	return field_text(folder, field_text(folder, "mount")[0] ? "mount" : "last_mount");
}

void check_folder_mount(struct check *c)
{
	const char *name = field_text(c->folder, "name"), *dir = mount_point(c->folder);
	json_t *p;

	if (c->inputs->daemon_hangs)
		return;
	if (mount_connection(dir) && mount_is_dead(dir)) {
		p = problem_add(c->problems, PROBLEM_DEAD_MOUNT,
				"the mount on %s is dead, because its daemon has ended", dir);
		problem_explain(p, "Programs get \"Transport endpoint is not connected\".");
		problem_fix(p, "Run", "peerfs mount %s", output_quote(name));
	} else if (!field_text(c->folder, "mount")[0]) {
		if (inputs_is_open(c->folder))
			check_folder_diagnose(c, TOPIC_MOUNT);
	} else if (mount_connection(dir)) {
		check_ok(c, "mounted on %s", dir);
	} else {
		p = problem_add(c->problems, PROBLEM_HIDDEN_MOUNT,
				"the daemon serves a mount on %s that is not visible here", dir);
		problem_explain(p, "It is detached but still in use, or it is in another mount "
				   "namespace.");
		problem_fix(p, "Close the programs that use it, or run",
			    "peerfs daemon stop; peerfs mount %s", output_quote(name));
	}
}

void check_folder_mount_hangs(struct check *c)
{
	const char *dir = mount_point(c->folder);
	json_t *p = problem_add(c->problems, PROBLEM_DEAD_MOUNT, "the mount on %s does not answer",
				dir);

	problem_fix(p, "Run", "fusermount3 -uz %s; peerfs daemon stop; peerfs mount %s",
		    output_quote(dir), output_quote(field_text(c->folder, "name")));
}

/* ---- other devices ---- */

static void report_absent(struct check *c, const json_t *member)
{
	/* Other members may be switched off, but a helper should always be on. */
	const bool is_cut_off = field_is(member, "role", "helper") && !count_reachable(c->folder);
	const json_t *failure;
	size_t i;
	json_t *p =
		problem_add(c->problems, is_cut_off ? PROBLEM_OFFLINE : PROBLEM_MEMBER_ABSENT,
			    "%s%s is %s", field_flag(member, "keeper") ? "the full copy on " : "",
			    wording_member(member), wording_presence(member).text);

	problem_group(p, "%s is not connected", wording_member(member));
	if (absence_has_lapsed(member))
		field_set_flag(p, "lapsed", true);
	if (field_text(member, "addresses")[0])
		problem_explain(p, "It was last known at %s.", field_text(member, "addresses"));
	json_array_foreach(json_object_get(member, "dial_errors"), i, failure)
	{
		problem_explain(p, "%s %s: %s.", i ? field_text(p, "detail") : "Last errors:",
				field_text(failure, "address"), field_text(failure, "error"));
	}
	problem_fix(p, "If such a computer is switched on, run there", "peerfs doctor");
	problem_fix(p, "If it has a new address", "peerfs peers add HOST");
}

void check_folder_members(struct check *c)
{
	const json_t *members = json_object_get(c->folder, "other_members"), *member;
	const size_t count = json_array_size(members), reachable = count_reachable(c->folder);
	size_t i;

	check_folder_diagnose(c, TOPIC_MEMBERS);
	if (!count)
		check_ok(c, "the folder has no other members %s",
			 field_number(c->folder, "former_members") ? "any more" : "yet");
	else if (reachable)
		check_ok(c, "%s of %s %s reachable", format_number(reachable).text,
			 format_count(count, "other computer", "other computers").text,
			 reachable == 1 ? "is" : "are");
	if (field_flag(c->folder, "paused") || show_dates_is_cut_off(c->folder))
		return;
	json_array_foreach(members, i, member)
	{
		if (show_dates_has_ended(member))
			continue;
		if (field_flag(member, "too_old") || field_number(member, "other_wire_version"))
			continue;
		if (!wording_is_reachable(member))
			report_absent(c, member);
	}
}

void check_folder_clocks(struct check *c)
{
	check_folder_diagnose(c, TOPIC_CLOCKS);
	if (field_number(c->folder, "connected") && json_object_get(c->folder, "clocks"))
		check_ok(c, "no clock is known to be off");
	else
		check_skip(c, "the clock can be compared only with a connected computer");
}

void check_folder_keepers(struct check *c)
{
	const uint64_t copies = field_number(json_object_get(c->folder, "safety"), "copies");

	/* Make the diagnosis offer another keeper, and not only to wait for one that is gone. */
	if (!has_enough_keepers(c->folder))
		field_set_flag(json_object_get(c->folder, "safety"), "needs_keeper", true);
	check_folder_diagnose(c, TOPIC_KEEPERS);
	if (field_is(c->folder, "role", "helper"))
		check_skip(c, "a helper cannot see which files the full copies have");
	else if (copies)
		check_ok(c, "%s everything",
			 format_count(copies, "other computer keeps", "other computers keep").text);
	else if (!json_array_size(c->problems) && !field_number(c->folder, "files"))
		check_ok(c, "there are no files to keep yet");
}

void check_folder_sync(struct check *c)
{
	if (!inputs_is_open(c->folder)) {
		check_skip(c, "members, clocks and full copies are checked when the daemon has the "
			      "folder open");
		return;
	}
	field_set(c->folder, "adoptions", adoption_peek(field_text(c->folder, "name")));
	check_folder_diagnose(c, TOPIC_SYNC);
	if (field_flag(c->folder, "disk_full"))
		check_skip(c, "changes may wait until the disk has free space");
	else
		check_ok(c, "nothing on this computer blocks changes");
}
