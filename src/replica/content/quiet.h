/* SPDX-License-Identifier: MIT */
/*
 * quiet.h - publish an open file early once its program has stopped writing
 *
 * Versions of a disk image or a large database are expensive, so they are minutes apart while the
 * file is busy.  The last save must not wait that long: a laptop may be closed at any moment, and
 * its network is down before peerfs learns of the suspend.
 *
 * Only the time of the last write counts, so the way in which a program flushes does not matter.
 * A rate limit returns a file that pauses again and again, such as the disk of an idle virtual
 * machine, to about its usual interval.
 */
#ifndef PEERFS_QUIET_H
#define PEERFS_QUIET_H

#include "base/ratelimit.h"

#define QUIET_USEC (UINT64_C(30) * 1000 * 1000)
#define QUIET_BURST 10 /* early versions in a row */
#define QUIET_REFILL_MS (300U * 1000) /* for one more */

struct quiet { /* of one file; a zeroed struct is valid */
	uint64_t full_ms;
};

static inline bool quiet_take(struct quiet *q, uint64_t usec)
{
	return ratelimit_take(&q->full_ms, QUIET_BURST, QUIET_REFILL_MS, usec / 1000);
}

/* Return when a file gets an early version if no further write comes, or UINT64_MAX. */
static inline uint64_t quiet_due(struct quiet q, uint64_t written_usec)
{
	const uint64_t due = written_usec + QUIET_USEC;

	return quiet_take(&q, due) ? due : UINT64_MAX;
}

/* Note a version that begins now.  Only an early one counts against the limit. */
static inline void quiet_count(struct quiet *q, uint64_t written_usec, uint64_t now_usec)
{
	if (quiet_due(*q, written_usec) <= now_usec)
		(void)quiet_take(q, now_usec);
}

#endif
