// SPDX-License-Identifier: MIT
/* show_as_guest.c - see show_as_guest.h */
#include "cli/status/show_as_guest.h"
#include "cli/status/problem.h"
#include "cli/status/show_crossing.h"
#include "cli/status/show_dates.h"
#include "cli/status/show_guests.h"
#include "cli/status/wording.h"
#include "os/field.h"

#define TEAM "the people who invited you"

static void complete(json_t *share, const char *place)
{
	const bool has_ended = show_crossing_judge(share) == CROSSING_ENDED;
	json_t *text = json_sprintf("%sshared with you as a guest", has_ended ? "no longer " : "");

	if (!has_ended && field_number(share, "until_ms"))
		wording_append(text, " until %s",
			       show_dates_format(field_number(share, "until_ms")).text);
	if (!has_ended)
		wording_append(text, ", through %s", field_text(share, "computer"));
	show_crossing_describe(share, text);
	field_set_text(share, "place", place);
	field_set(share, "text", text);
}

/* Add the details, and say whom to ask. */
static void refer_to_inviter(json_t *p, const json_t *share, const char *details)
{
	const uint64_t waiting = field_number(share, "waiting");
	json_auto_t *text = json_string("");

	if (waiting)
		wording_append(
			text, "%s; the oldest was made %s. ",
			format_count(waiting, "change of yours waits", "changes of yours wait")
				.text,
			wording_moment(field_number(share, "waiting_since_ms")).text);
	wording_append(text, "%s The share runs on their computer %s.", details,
		       field_text(share, "computer"));
	problem_explain(p, "%s", text ? json_string_value(text) : "");
	json_auto_t *label =
		json_sprintf("Ask %s to run",
			     field_text(share, "person")[0] ? field_text(share, "person") : "them");

	problem_fix(p, label ? json_string_value(label) : "", "peerfs status");
}

static void report_stuck(json_t *problems, const json_t *share)
{
	const json_t *report = show_crossing_state(share);
	json_auto_t *paths = show_guests_name_paths(report, "stuck");
	const bool has_names = json_string_length(paths) > 0;

	refer_to_inviter(
		problem_add(problems, PROBLEM_GUEST_STUCK,
			    "%s cannot cross to or from " TEAM "%s%s",
			    format_count(field_number(report, "stuck_count"), "path", "paths").text,
			    has_names ? ": " : "", has_names ? json_string_value(paths) : ""),
		share, "Both sides keep their files, and the share tries again.");
}

static void check_held(json_t *problems, const json_t *share)
{
	const json_t *report = show_crossing_state(share);
	const uint64_t count = field_number(report, "held_count");

	if (!count)
		return;
	json_auto_t *paths = show_guests_name_paths(report, "held");
	json_t *p = problem_add(problems, PROBLEM_GUEST_HELD, "%s not shared with " TEAM ": %s",
				format_count(count, "path is", "paths are").text,
				paths ? json_string_value(paths) : "");

	problem_explain(
		p, "HELD-BACK.txt gives the reasons. If they need a file, ask them to release it.");
}

void show_as_guest_diagnose(json_t *problems, const json_t *folder)
{
	json_t *share = json_object_get(folder, "as_guest");

	if (!share)
		return;
	complete(share, field_text(folder, field_text(folder, "mount")[0] ? "mount" : "name"));
	/* The end of this computer's access has a problem of its own. */
	if (!wording_is_member(folder) || show_dates_has_ended(folder) ||
	    show_dates_is_cut_off(folder))
		return;
	switch (show_crossing_judge(share)) {
	case CROSSING_ENDED:
		refer_to_inviter(problem_add(problems, PROBLEM_GUEST_LOST,
					     "the share has ended, so your changes no longer "
					     "reach " TEAM),
				 share, "Your files stay here.");
		return;
	case CROSSING_PAUSED:
		refer_to_inviter(problem_add(problems, PROBLEM_GUEST_PAUSED,
					     "the share with " TEAM " is paused"),
				 share,
				 field_is(show_crossing_state(share), "pause", "mass_change")
					 ? "Many files were removed or rewritten here, which "
					   "awaits their decision."
					 : "Nothing crosses until they resume it, and nothing is "
					   "lost.");
		break;
	case CROSSING_STUCK:
		report_stuck(problems, share);
		break;
	case CROSSING_AWAY:
	case CROSSING_LATE:
		show_crossing_report_delay(problems, share, "to " TEAM);
		break;
	case CROSSING_UNUSED:
	case CROSSING_UNKNOWN:
	case CROSSING_UNDER_WAY:
	case CROSSING_IDLE_AWAY:
	case CROSSING_CURRENT:
		break;
	}
	check_held(problems, share);
}

bool show_as_guest_explain_path(const json_t *answer)
{
	json_t *share = json_object_get(answer, "as_guest");

	if (!share)
		return false;
	complete(share, field_text(answer, "folder"));
	output_say("  the folder is %s", field_text(share, "text"));
	if (show_crossing_find_path(share, "held"))
		output_say("  it stays on this side, so " TEAM " do not get it");
	else if (show_crossing_find_path(share, "stuck"))
		output_say("  it cannot cross to or from " TEAM ". Run: peerfs status");
	else if (field_number(share, "waiting_inside"))
		output_say("  its latest changes have not crossed to " TEAM);
	else
		return show_crossing_judge(share) == CROSSING_PAUSED;
	return true;
}
