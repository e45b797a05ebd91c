// SPDX-License-Identifier: MIT
/* eventcount.c - see eventcount.h */
#include "os/eventcount.h"
#include "base/bytes.h"
#include "os/clock.h"
#include <time.h>

#define REST_FACTOR 4
#define REST_MAX_USEC UINT64_C(1000000)

void eventcount_init(struct eventcount *events)
{
	atomic_init(&events->count, 0);
	atomic_init(&events->awaited, false);
	(void)pthread_mutex_init(&events->mutex, NULL);
	clock_cond_init(&events->changed);
}

void eventcount_destroy(struct eventcount *events)
{
	(void)pthread_cond_destroy(&events->changed);
	(void)pthread_mutex_destroy(&events->mutex);
}

void eventcount_signal(struct eventcount *events)
{
	events->count++;
	if (!events->awaited) /* I1, I2 */
		return;
	(void)pthread_mutex_lock(&events->mutex);
	events->awaited = false;
	(void)pthread_cond_broadcast(&events->changed);
	(void)pthread_mutex_unlock(&events->mutex);
}

/* Block until the count differs from seen, or until the deadline. */
static void await_change(struct eventcount *events, uint64_t seen, uint64_t deadline_usec)
{
	const struct timespec deadline = clock_at(deadline_usec);

	(void)pthread_mutex_lock(&events->mutex);
	for (;;) {
		events->awaited = true; /* I1 */
		if (events->count != seen)
			break;
		if (deadline_usec == EVENTCOUNT_FOREVER)
			(void)pthread_cond_wait(&events->changed, &events->mutex);
		else if (pthread_cond_timedwait(&events->changed, &events->mutex, &deadline))
			break;
	}
	(void)pthread_mutex_unlock(&events->mutex);
}

bool eventcount_wait(struct eventcount *events, struct eventcount_limits limits,
		     bool (*test)(void *arg), void *arg)
{
	const uint64_t deadline = limits.timeout_ms == EVENTCOUNT_FOREVER
					  ? EVENTCOUNT_FOREVER
					  : clock_usec() + limits.timeout_ms * 1000;

	for (;;) {
		const uint64_t seen = events->count, began = clock_usec();

		if (test(arg))
			return true;
		const uint64_t now = clock_usec();
		const uint64_t backoff =
			limits.expensive ? MIN(REST_FACTOR * (now - began), REST_MAX_USEC) : 0;
		const uint64_t rest = MAX(backoff, limits.rest_ms * UINT64_C(1000));

		if (now >= deadline)
			return false;
		clock_sleep_until(MIN(now + rest, deadline)); /* I3 */
		await_change(events, seen, deadline);
	}
}
