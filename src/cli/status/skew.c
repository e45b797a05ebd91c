// SPDX-License-Identifier: MIT
/* skew.c - the problems of members whose clocks are off */
#include "cli/status/skew.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "os/field.h"
#include <stdlib.h>

static const char *consequence(const json_t *clock)
{
	if (!field_flag(clock, "certain"))
		return "One of the two clocks is wrong, and peerfs cannot tell which. Changes made "
		       "with the wrong one get wrong dates.";
	if (field_flag(clock, "corrected"))
		return "Its changes are dated by the other computers' clocks instead.";
	return "Its changes get wrong dates.";
}

static void diagnose_clock(json_t *problems, const json_t *clock)
{
	const json_int_t offset_ms = json_integer_value(json_object_get(clock, "offset_ms"));
	const uint64_t minutes = ((uint64_t)llabs(offset_ms) + 30000) / 60000;
	const bool self = field_flag(clock, "self"), certain = field_flag(clock, "certain");
	const char *who = self ? "this computer" : wording_member(clock);
	const char *direction = offset_ms > 0 ? "ahead" : "behind";
	json_t *p;

	if (!offset_ms)
		p = problem_add(problems, PROBLEM_CLOCK, "the clock of %s is not set", who);
	else if (certain)
		p = problem_add(problems, PROBLEM_CLOCK, "the clock of %s is %s %s", who,
				format_duration(minutes * 60).text, direction);
	else
		p = problem_add(problems, PROBLEM_CLOCK, "the clock of %s is %s %s this computer's",
				who, format_duration(minutes * 60).text,
				offset_ms > 0 ? "ahead of" : "behind");
	problem_explain(p, "%s%s", consequence(clock),
			self || field_flag(clock, "connected")
				? ""
				: " This was measured when it was last connected.");
	problem_fix(p,
		    self      ? "Set the clock, for example with"
		    : certain ? "Set the clock on that computer, for example with"
			      : "Set the clock on both computers, for example with",
		    "timedatectl set-ntp true");
}

void skew_diagnose(json_t *problems, const json_t *folder)
{
	const json_t *clock;
	size_t i;

	json_array_foreach(json_object_get(folder, "clocks"), i, clock)
	{
		diagnose_clock(problems, clock);
	}
}
