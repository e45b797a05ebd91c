// SPDX-License-Identifier: MIT
/* crossing.c - see crossing.h */
#include "cli/status/crossing.h"

enum crossing crossing_judge(const struct crossing_facts *f)
{
	if (f->has_ended)
		return CROSSING_ENDED;
	/* The last report may be outdated, and its advice needs that computer. */
	if (f->waiting && !f->is_inviter_connected && !f->is_unused)
		return CROSSING_AWAY;
	if (f->is_paused)
		return CROSSING_PAUSED;
	if (f->has_stuck_path)
		return CROSSING_STUCK;
	if (f->is_unused) /* Nobody waits for the changes. */
		return CROSSING_UNUSED;
	if (!f->is_measured)
		return CROSSING_UNKNOWN;
	if (f->waiting)
		return f->waited_ms >= CROSSING_LATE_MS ? CROSSING_LATE : CROSSING_UNDER_WAY;
	return f->is_inviter_connected ? CROSSING_CURRENT : CROSSING_IDLE_AWAY;
}

const char *crossing_name(enum crossing crossing)
{
	static const char *const names[] = {
		[CROSSING_ENDED] = "ended",         [CROSSING_AWAY] = "away",
		[CROSSING_PAUSED] = "paused",       [CROSSING_STUCK] = "stuck",
		[CROSSING_UNUSED] = "unused",       [CROSSING_UNKNOWN] = "unknown",
		[CROSSING_LATE] = "late",           [CROSSING_UNDER_WAY] = "under_way",
		[CROSSING_IDLE_AWAY] = "idle_away", [CROSSING_CURRENT] = "current"};

	return names[crossing];
}
