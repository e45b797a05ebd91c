// SPDX-License-Identifier: MIT
/* show_crossing.c - see show_crossing.h */
#include "cli/status/show_crossing.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "os/clock.h"
#include "os/field.h"
#include "os/paths.h"

const json_t *show_crossing_state(const json_t *share)
{
	return json_object_get(share, field_flag(share, "mine") ? "exchange" : "report");
}

bool show_crossing_is_unused(const json_t *share)
{
	if (json_object_get(share, "joined")) /* This computer has the guest's folder. */
		return !field_flag(share, "joined");
	return field_flag(json_object_get(share, "report"), "unused");
}

enum crossing show_crossing_judge(const json_t *share)
{
	const json_t *state = show_crossing_state(share);
	/* A member has the record of the share, which is newer than the report. */
	const bool has_record = json_object_get(share, "id");
	const bool is_stopped = field_is(state, "pause", "stopped");

	return crossing_judge(&(struct crossing_facts){
		.has_ended = !field_is(share, "state", "active") || (is_stopped && !has_record),
		.is_unused = show_crossing_is_unused(share),
		.is_paused = (field_text(state, "pause")[0] && !is_stopped) ||
			     json_is_false(json_object_get(state, "running")),
		.has_stuck_path = field_number(state, "stuck_count") > 0,
		.is_inviter_connected = field_flag(share, "computer_connected"),
		.is_measured = json_object_get(share, "waiting"),
		.waiting = field_number(share, "waiting"),
		.waited_ms = clock_wall_ms() - (int64_t)field_number(share, "due_since_ms")});
}

/* A computer can measure only the folders that it has. */
static const char *describe_current(const json_t *share)
{
	if (!json_object_get(share, "id"))
		return "no change of yours waits";
	return field_flag(share, "counts_guest") ? "no delay" : "no member's change waits";
}

void show_crossing_describe(json_t *share, json_t *text)
{
	const enum crossing crossing = show_crossing_judge(share);
	const uint64_t waiting = field_number(share, "waiting");

	if (!json_object_get(share, "computer_connected"))
		return;
	field_set_text(share, "crossing", crossing_name(crossing));
	if (crossing == CROSSING_ENDED || crossing == CROSSING_UNUSED)
		return;
	if (!field_flag(share, "computer_connected"))
		wording_append(text, "; %s is not connected", field_text(share, "computer"));
	if (crossing == CROSSING_PAUSED)
		wording_append(text, "; paused");
	if (crossing == CROSSING_STUCK)
		wording_append(text, "; some paths are stuck");
	if (crossing == CROSSING_UNKNOWN)
		wording_append(text, "; the delay is unknown");
	if (crossing == CROSSING_CURRENT)
		wording_append(text, "; %s", describe_current(share));
	if (waiting)
		wording_append(text, "; %s, the oldest from %s",
			       format_count(waiting, "change waits", "changes wait").text,
			       wording_age(field_number(share, "waiting_since_ms")).text);
}

const json_t *show_crossing_find_path(const json_t *share, const char *key)
{
	const json_t *list = json_object_get(show_crossing_state(share), key);

	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *entry = json_array_get(list, i);

		if (field_text(entry, "path")[0] &&
		    paths_is_within(field_text(share, "inside"), field_text(entry, "path")))
			return entry;
	}
	return nullptr;
}

/* ---- delays ---- */

void show_crossing_report_delay(json_t *problems, const json_t *share, const char *whom)
{
	const char *computer = field_text(share, "computer");
	const bool is_away = show_crossing_judge(share) == CROSSING_AWAY;
	json_t *p = problem_add(
		problems, PROBLEM_GUEST_DELAYED, "%s not crossed %s%s%s%s",
		format_count(field_number(share, "waiting"), "change has", "changes have").text,
		whom, is_away ? ", because " : "", is_away ? computer : "",
		is_away ? " is not connected" : "");
	const struct phrase made = wording_moment(field_number(share, "waiting_since_ms"));

	if (is_away) {
		problem_explain(p, "The oldest was made %s. Nothing crosses until %s is back.",
				made.text, computer);
		problem_fix(p, "To see when it was last connected", "peerfs peers");
		return;
	}
	problem_explain(p,
			"The oldest was made %s. Unless a very large file is crossing, the share "
			"on %s has stopped working.",
			made.text, computer);
	if (field_flag(share, "mine"))
		fix_offer(p, "To restart it", FIX_RESTART);
	else
		problem_fix(p, "To restart it, run there", "peerfs daemon restart");
}

/* Return a new array of all shares of a status, on either side. */
static json_t *list_shares(const json_t *status)
{
	const json_t *folders = json_object_get(status, "folders");
	json_t *shares = json_array();

	for (size_t i = 0; i < json_array_size(folders); i++) {
		const json_t *folder = json_array_get(folders, i);

		(void)json_array_extend(shares, json_object_get(folder, "guests"));
		(void)json_array_append(shares, json_object_get(folder, "as_guest"));
	}
	return shares;
}

bool show_crossing_is_under_way(const json_t *status, int64_t until_ms)
{
	json_auto_t *shares = list_shares(status);

	for (size_t i = 0; i < json_array_size(shares); i++) {
		const json_t *share = json_array_get(shares, i);

		if (show_crossing_judge(share) == CROSSING_UNDER_WAY &&
		    (int64_t)field_number(share, "waiting_since_ms") <= until_ms)
			return true;
	}
	return false;
}

static bool is_about_crossing(const json_t *folder, const json_t *problem)
{
	const enum problem_kind kind = problem_kind_of(problem);

	if (kind == PROBLEM_GUEST_HELD) /* The members' private files are meant to stay. */
		return json_object_get(folder, "as_guest");
	return kind == PROBLEM_GUEST_LOST || kind == PROBLEM_GUEST_PAUSED ||
	       kind == PROBLEM_GUEST_STUCK || kind == PROBLEM_GUEST_DELAYED ||
	       kind == PROBLEM_GUEST_UNKNOWN;
}

void show_crossing_warn(const json_t *status)
{
	const json_t *folders = json_object_get(status, "folders");
	json_auto_t *shares = list_shares(status);

	for (size_t i = 0; i < json_array_size(folders); i++) {
		const json_t *folder = json_array_get(folders, i);
		const json_t *problems = json_object_get(folder, "problems");

		for (size_t k = 0; k < json_array_size(problems); k++)
			if (is_about_crossing(folder, json_array_get(problems, k)))
				output_warn("%s. Run: peerfs status",
					    field_text(json_array_get(problems, k), "text"));
	}
	for (size_t i = 0; i < json_array_size(shares); i++) {
		const json_t *share = json_array_get(shares, i);

		if (show_crossing_judge(share) == CROSSING_UNDER_WAY)
			output_warn("%s is %s", field_text(share, "place"),
				    field_text(share, "text"));
	}
}
