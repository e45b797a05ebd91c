// SPDX-License-Identifier: MIT
/*
 * clock.c - monotonic, wall and slept time
 *
 * Deadlines run on CLOCK_MONOTONIC, not CLOCK_BOOTTIME.  A deadline bounds how long a program or
 * a peer is made to wait, and nobody waits while the lid is closed: with boot time every read
 * parked at suspend would fail at the instant of resume, before the network is back.  It is also
 * the clock of the event loop, so both agree.  What does age during sleep is our sessions (the
 * peers have given us up); net/link learns of it from clock_slept_usec() and starts afresh.
 */
#include "os/clock.h"
#include "base/bytes.h"
#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <time.h>

static uint64_t usec_of(clockid_t which)
{
	struct timespec t;
	int failed = clock_gettime(which, &t);

	assert(!failed); /* the three clocks exist on every Linux we run on */
	return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

uint64_t clock_usec(void)
{
	return usec_of(CLOCK_MONOTONIC);
}

int64_t clock_wall_ms(void)
{
	return (int64_t)(usec_of(CLOCK_REALTIME) / 1000);
}

uint64_t clock_slept_usec(void)
{
	uint64_t awake = usec_of(CLOCK_MONOTONIC); /* first, so that the difference is never < 0 */

	return usec_of(CLOCK_BOOTTIME) - awake;
}

int clock_timeout_ms(uint64_t deadline_usec)
{
	const uint64_t now_usec = clock_usec();

	if (deadline_usec <= now_usec)
		return 0;
	const uint64_t left_ms = (deadline_usec - now_usec - 1) / 1000 + 1;

	return (int)MIN(left_ms, (uint64_t)INT_MAX);
}

void clock_cond_init(pthread_cond_t *c)
{
	pthread_condattr_t monotonic;

	(void)pthread_condattr_init(&monotonic);
	(void)pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
	(void)pthread_cond_init(c, &monotonic);
	(void)pthread_condattr_destroy(&monotonic);
}

struct timespec clock_at(uint64_t usec)
{
	return (struct timespec){.tv_sec = (time_t)(usec / 1000000),
				 .tv_nsec = (long)(usec % 1000000) * 1000};
}

struct timespec clock_in_ms(uint64_t ms)
{
	return clock_at(clock_usec() + ms * 1000);
}

void clock_sleep_until(uint64_t usec)
{
	const struct timespec until = clock_at(usec);

	while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL) == EINTR)
		continue;
}
