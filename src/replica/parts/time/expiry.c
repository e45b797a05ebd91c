// SPDX-License-Identifier: MIT
/*
 * expiry.c - the time that expiry may trust: see expiry.h
 *
 * The trusted time advances in three ways:
 *
 * 1. Running time counts at once, because the monotonic clock measures it.
 * 2. A pause, in which the device was off or suspended, looks like a jump of the clock.  It counts
 *    when the clock has not taken it back during a day of running time.  A very long pause also
 *    needs a peer that agrees.  A jump that was seen to happen never counts in this way.
 * 3. Any other difference from the wall clock is accepted when it has lasted for the retention
 *    time.  Everything older has expired by then, so this deletes nothing early.
 */
#include "replica/parts/time/expiry.h"
#include "replica/tree/times.h"
#include <stdlib.h>

#define FIELDS 10
static_assert(sizeof(struct expiry) == FIELDS * sizeof(int64_t), "all fields are times");

void expiry_init(struct expiry *e, int64_t wall_ms)
{
	*e = (struct expiry){.wall_ms = wall_ms, .trusted_ms = wall_ms, .high_ms = wall_ms};
}

/* Return whichever is nearer to zero, or zero if the signs differ. */
static int64_t common_part(int64_t a, int64_t b)
{
	if ((a < 0) != (b < 0))
		return 0;
	return a < 0 ? MAX(a, b) : MIN(a, b);
}

/* Rule 2. */
static void count_pauses(struct expiry *e, const struct expiry_news *news)
{
	const int64_t lead_ms = MAX(e->wall_ms - e->trusted_ms, 0);

	if (news->paused_ms > EXPIRY_PAUSE_MAX_MS)
		e->long_pauses_ms += news->paused_ms;
	else if (news->paused_ms > 0)
		e->pauses_ms += news->paused_ms;
	if (news->confirmed) {
		e->pauses_ms += e->long_pauses_ms;
		e->long_pauses_ms = 0;
	}
	e->pauses_ms = MIN(e->pauses_ms, lead_ms);
	e->long_pauses_ms = MIN(e->long_pauses_ms, lead_ms - e->pauses_ms);
	e->trial_ms = MIN(e->trial_ms, e->pauses_ms);
	e->trial_left_ms -= news->ran_ms;
	if (e->trial_ms && e->trial_left_ms > 0)
		return;
	e->trusted_ms += e->trial_ms;
	e->lead_ms -= common_part(e->lead_ms, e->trial_ms);
	e->pauses_ms -= e->trial_ms;
	e->trial_ms = e->pauses_ms;
	e->trial_left_ms = EXPIRY_TRIAL_MS;
}

/* Rule 3. */
static void accept_lasting_lead(struct expiry *e, int64_t keep_ms)
{
	e->lead_ms = common_part(e->lead_ms, e->wall_ms - e->trusted_ms);
	if (llabs(e->lead_ms) > TIMES_TOLERANCE_MS) {
		if (e->trusted_ms - e->lead_since_ms <= keep_ms)
			return;
		e->trusted_ms += e->lead_ms;
		e->high_since_ms += e->lead_ms;
	}
	e->lead_ms = e->wall_ms - e->trusted_ms;
	e->lead_since_ms = e->trusted_ms;
}

void expiry_advance(struct expiry *e, const struct expiry_news *news)
{
	e->wall_ms = news->wall_ms;
	e->trusted_ms += news->ran_ms;
	if (llabs(e->wall_ms - e->trusted_ms) <= TIMES_TOLERANCE_MS)
		e->trusted_ms = e->wall_ms;
	count_pauses(e, news);
	accept_lasting_lead(e, news->keep_ms);
	if (e->wall_ms >= e->high_ms || news->confirmed ||
	    e->trusted_ms - e->high_since_ms > news->keep_ms) {
		e->high_ms = e->wall_ms;
		e->high_since_ms = e->trusted_ms;
	}
}

int64_t expiry_trusted_ms(const struct expiry *e)
{
	return MIN(e->trusted_ms, e->wall_ms);
}

bool expiry_is_behind(const struct expiry *e)
{
	return e->wall_ms < MAX(e->high_ms, e->trusted_ms) - TIMES_TOLERANCE_MS;
}

void expiry_encode(struct wr *w, const struct expiry *e)
{
	int64_t fields[FIELDS];

	memcpy(fields, e, sizeof(fields));
	for (size_t k = 0; k < FIELDS; k++)
		wr_u64(w, (uint64_t)fields[k]);
}

bool expiry_decode(struct bytes from, struct expiry *ret)
{
	const int64_t limit = 4 * EXPIRY_DATE_UNKNOWN; /* so that no sum overflows */
	struct rd r = rd_of(from);
	int64_t fields[FIELDS];

	for (size_t k = 0; k < FIELDS; k++) {
		fields[k] = (int64_t)rd_u64(&r);
		if (fields[k] < -limit || fields[k] > limit)
			return false;
	}
	if (!rd_done(&r))
		return false;
	memcpy(ret, fields, sizeof(fields));
	return true;
}
