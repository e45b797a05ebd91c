/* SPDX-License-Identifier: MIT */
/*
 * eventcount.h - wait until a condition holds, and test it only after something has changed
 *
 * An event count is a condition variable with a counter of changes.  A waiter reads the counter,
 * tests its condition, and then blocks until the counter differs.  The condition is tested without
 * any lock of this module, so it may be slow, take other locks, and cause changes itself.
 *
 * I1  No wake-up is lost.  A signal increments count and then reads awaited.  A waiter sets awaited
 *     and then reads count.  Both are sequentially consistent, so at least one sees the other.
 * I2  A signal takes the mutex only if a waiter has blocked since the last signal.  Otherwise it
 *     costs one atomic increment.
 * I3  A waiter rests after each test, but not past its timeout.  Changes during the rest cause one
 *     further test, however many they are.
 */
#ifndef EVENTCOUNT_H
#define EVENTCOUNT_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>

#define EVENTCOUNT_FOREVER UINT64_MAX

struct eventcount {
	_Atomic uint64_t count;
	atomic_bool awaited;
	pthread_mutex_t mutex;
	pthread_cond_t changed;
};

struct eventcount_limits {
	uint64_t timeout_ms; /* or EVENTCOUNT_FOREVER */
	uint32_t rest_ms; /* the shortest time between two tests */
	bool expensive; /* rest four times as long as the test took, up to one second */
};

void eventcount_init(struct eventcount *events);
void eventcount_destroy(struct eventcount *events);

/* Announce a change.  The change must be visible to any test that starts afterwards: make it first,
 * or hold a lock that the test needs.  Any thread may call this. */
void eventcount_signal(struct eventcount *events);

/* Call test() at once, after changes, and a last time after the timeout, until it returns true.
 * Return its last result. */
bool eventcount_wait(struct eventcount *events, struct eventcount_limits limits,
		     bool (*test)(void *arg), void *arg);

#endif
