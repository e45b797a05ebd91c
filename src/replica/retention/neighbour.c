// SPDX-License-Identifier: MIT
/* neighbour.c - see neighbour.h */
#include "replica/retention/neighbour.h"
#include <assert.h>

enum neighbour_reason neighbour_judge(const struct neighbour_facts *f)
{
	assert(f->missing > 0);

	/* The missing bytes include those of conflict copies. */
	if (f->size > NEIGHBOUR_FILE_BYTES || f->missing > NEIGHBOUR_DAILY_BYTES)
		return NEIGHBOUR_TOO_LARGE;
	if (f->changed_ms <= f->used_since_ms) /* The program has done without it. */
		return NEIGHBOUR_OLDER_THAN_USE;
	if (f->is_evicted)
		return NEIGHBOUR_EVICTED;
	if (!f->fits)
		return NEIGHBOUR_NO_SPACE;
	if (!f->is_charged && f->charged_today > NEIGHBOUR_DAILY_BYTES - f->missing)
		return NEIGHBOUR_OVER_BUDGET;
	return NEIGHBOUR_FETCH;
}

bool neighbour_run_admit(struct neighbour_run *run, uint64_t now_usec)
{
	if (now_usec >= run->last_usec + NEIGHBOUR_PAUSE_USEC)
		run->directories = 0;
	run->last_usec = now_usec;
	if (run->directories == NEIGHBOUR_RUN_DIRECTORIES)
		return false;
	run->directories++;
	return true;
}
