/* SPDX-License-Identifier: MIT */
/* pace.h - so many bytes a second: the generic cell rate algorithm (ITU-T I.371) */
#ifndef PACE_H
#define PACE_H

#include "base/bytes.h"

#define PACE_BURST_USEC 20000 /* of what was not used, so much is made up for */

enum pace_class { PACE_LAN, PACE_OTHER, PACE_CLASSES }; /* of peers */
struct pace { /* zeroed: no limit */
	uint64_t rate; /* bytes a second; 0: any */
	uint64_t free_usec; /* monotonic: from then on more may go */
};

static inline void pace_set(struct pace *p, uint64_t rate)
{
	if (rate != p->rate)
		*p = (struct pace){.rate = rate};
}

static inline bool pace_allows(const struct pace *p, uint64_t now)
{
	return p->free_usec <= now;
}

static inline void pace_spend(struct pace *p, uint32_t bytes, uint64_t now)
{
	if (p->rate)
		p->free_usec = MAX(p->free_usec, now - MIN(now, (uint64_t)PACE_BURST_USEC)) +
			       bytes * UINT64_C(1000000) / p->rate;
}

/* Take one token from a bucket, if it has one.  *full_ms starts at 0. */
static inline bool pace_take(uint64_t *full_ms, uint32_t burst, uint32_t each_ms, uint64_t now_ms)
{
	const uint64_t then = MAX(*full_ms, now_ms) + each_ms;

	if (then - now_ms > (uint64_t)burst * each_ms)
		return false;
	*full_ms = then;
	return true;
}

#endif
