// SPDX-License-Identifier: MIT
/* run_notes.c - see run_notes.h */
#include "cli/health/run_notes.h"
#include "base/duration.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "os/clock.h"
#include "os/field.h"

#define NOTE_DAYS 7

static bool is_recent(uint64_t time_ms)
{
	return time_ms && llabs(clock_wall_ms() - (int64_t)time_ms) <= NOTE_DAYS * DAY_MS;
}

static void add_restore(json_t *problems, uint64_t time_ms)
{
	json_t *p = problem_add(problems, PROBLEM_RESTORED,
				"this computer was restored from a backup, or copied (noticed %s)",
				wording_time(time_ms).text);

	problem_explain(p,
			"The logins, links and shared password that its gateway had then have "
			"ended. Your answers about whose computers are yours, your shares and your "
			"recovery paper are those of the backup, so repeat any later change. This "
			"note stays for %d days.",
			NOTE_DAYS);
	problem_fix(p, "To check your computers", "peerfs own");
	problem_fix(p, "To check the members and guests", "peerfs devices");
	problem_fix(p, "If you have printed a later paper", "peerfs recovery --paper");
	problem_fix(p, "To let a phone in again", "peerfs web login PERSON");
}

static void add_crash(json_t *problems, uint64_t time_ms)
{
	json_t *p = problem_add(problems, PROBLEM_CRASHED,
				"an earlier daemon crashed or was killed (noticed %s)",
				wording_time(time_ms).text);

	problem_explain(p,
			"If the log has a line with \"fatal signal\", please report it as a bug. "
			"Otherwise, memory may have run out. This note stays for %d days.",
			NOTE_DAYS);
	problem_fix(p, "To read the log", "peerfs log");
}

void run_notes_add(json_t *problems, const json_t *status)
{
	if (is_recent(field_number(status, "restored_ms")))
		add_restore(problems, field_number(status, "restored_ms"));
	if (is_recent(field_number(status, "crashed_ms")))
		add_crash(problems, field_number(status, "crashed_ms"));
}
