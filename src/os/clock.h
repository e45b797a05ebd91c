/* SPDX-License-Identifier: MIT */
/* clock.h - what time it is: the only caller of clock_gettime(2); any thread */
#ifndef CLOCK_H
#define CLOCK_H

#include <pthread.h>
#include <stdint.h>

/* For deadlines and durations: never goes back, and stands still while the machine sleeps. */
uint64_t clock_usec(void);
/* Milliseconds since 1970, for people and for stamps; may jump. */
int64_t clock_wall_ms(void);
/* Time slept since boot: when it has grown, the machine was suspended in between. */
uint64_t clock_slept_usec(void);

/* Return the milliseconds until clock_usec() reaches a deadline, rounded up, as poll(2) takes them.
 * The result is 0 once the deadline has passed, and at most INT_MAX.  It is never negative. */
int clock_timeout_ms(uint64_t deadline_usec);

/* A condition whose waits go by the clock of clock_usec(); a time of that, as they take it; and
 * that of so many milliseconds from now. */
void clock_cond_init(pthread_cond_t *c);
struct timespec clock_at(uint64_t usec);
struct timespec clock_in_ms(uint64_t ms);

/* Sleep until clock_usec() has reached usec.  A signal does not end the sleep. */
void clock_sleep_until(uint64_t usec);

#endif
