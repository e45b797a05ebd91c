// SPDX-License-Identifier: MIT
/* ratelimit.c - see ratelimit.h */
#include "base/ratelimit.h"

static uint64_t cost_usec(uint32_t amount, uint64_t rate)
{
	return amount * UINT64_C(1000000) / rate;
}

/* Return the time of a limit after one more use.  Idle time before earliest earns no credit. */
static uint64_t advance(uint64_t time, uint64_t earliest, uint64_t cost)
{
	return MAX(time, earliest) + cost;
}

bool ratelimit_take(uint64_t *full_ms, uint32_t burst, uint32_t interval_ms, uint64_t now_ms)
{
	const uint64_t full = advance(*full_ms, now_ms, interval_ms);

	if (full - now_ms > (uint64_t)burst * interval_ms)
		return false;
	*full_ms = full;
	return true;
}

uint64_t ratelimit_charge(uint64_t *full_usec, uint32_t amount, uint32_t burst, uint64_t rate,
			  uint64_t now_usec)
{
	const uint64_t allowed = now_usec + cost_usec(burst, rate);

	*full_usec = advance(*full_usec, now_usec, cost_usec(amount, rate));
	return *full_usec > allowed ? *full_usec - allowed : 0;
}

void ratelimit_set(struct ratelimit *limit, uint64_t rate)
{
	if (rate != limit->rate)
		*limit = (struct ratelimit){.rate = rate};
}

void ratelimit_spend(struct ratelimit *limit, uint32_t bytes, uint64_t now_usec)
{
	if (!limit->rate)
		return;
	const uint64_t earliest = now_usec - MIN(now_usec, (uint64_t)RATELIMIT_BURST_USEC);

	limit->ready_usec = advance(limit->ready_usec, earliest, cost_usec(bytes, limit->rate));
}

void ratelimit_refund(struct ratelimit *limit, uint32_t bytes)
{
	if (limit->rate)
		limit->ready_usec -= MIN(limit->ready_usec, cost_usec(bytes, limit->rate));
}
