// SPDX-License-Identifier: MIT
/*
 * timeshift.c - let time pass quickly for a daemon
 *
 * Preload this library.  TIMESHIFT names a file with a number of seconds (8 bytes, in host order),
 * which another process may raise at any time.  The wall clock and the monotonic clocks are ahead
 * by that much, so the daemon believes that it has been running for so long.
 *
 * Threads that are already waiting do not notice a change.  With TIMESHIFT_WAKE set they do, within
 * POLL_MS: the event loop watches the number, and wakes the threads that wait with a deadline.
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/queue.h>
#include <time.h>
#include <unistd.h>

#define POLL_MS 10

struct waiter {
	pthread_cond_t *cond;
	int64_t seconds; /* when it began to wait */
	LIST_ENTRY(waiter) link;
};

static LIST_HEAD(, waiter) waiters;
static pthread_mutex_t waiters_lock = PTHREAD_MUTEX_INITIALIZER;
static const _Atomic int64_t *seconds;
static int (*real_gettime)(clockid_t, struct timespec *);
static int (*real_timedwait)(pthread_cond_t *, pthread_mutex_t *, const struct timespec *);
static int (*real_sleep)(clockid_t, int, const struct timespec *, struct timespec *);
static int (*real_epoll)(int, struct epoll_event *, int, int, const sigset_t *);

__attribute__((constructor)) static void setup(void)
{
	const char *path = getenv("TIMESHIFT");
	const int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;

	seconds = mmap(NULL, sizeof(*seconds), PROT_READ, MAP_SHARED, fd, 0);
	*(void **)&real_gettime = dlsym(RTLD_NEXT, "clock_gettime");
	*(void **)&real_timedwait = dlsym(RTLD_NEXT, "pthread_cond_timedwait");
	*(void **)&real_sleep = dlsym(RTLD_NEXT, "clock_nanosleep");
	*(void **)&real_epoll = dlsym(RTLD_NEXT, "epoll_pwait");
	if (seconds == MAP_FAILED || !real_gettime || !real_timedwait || !real_sleep || !real_epoll)
		abort();
	(void)close(fd);
}

static void wake_outdated_waiters(void)
{
	pthread_mutex_lock(&waiters_lock);
	for (struct waiter *w = LIST_FIRST(&waiters); w; w = LIST_NEXT(w, link))
		if (w->seconds != *seconds)
			pthread_cond_broadcast(w->cond);
	pthread_mutex_unlock(&waiters_lock);
}

/* The C library's declarations have reserved names for their parameters. */
/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */
int clock_gettime(clockid_t clock, struct timespec *ret)
{
	if (!real_gettime)
		setup();
	const int failed = real_gettime(clock, ret);

	if (!failed && clock != CLOCK_PROCESS_CPUTIME_ID && clock != CLOCK_THREAD_CPUTIME_ID)
		ret->tv_sec += *seconds;
	return failed;
}

int pthread_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex, const struct timespec *at)
{
	struct waiter w = {.cond = cond, .seconds = *seconds};
	const struct timespec real = {.tv_sec = at->tv_sec - w.seconds, .tv_nsec = at->tv_nsec};

	pthread_mutex_lock(&waiters_lock);
	LIST_INSERT_HEAD(&waiters, &w, link);
	pthread_mutex_unlock(&waiters_lock);
	const int error = real_timedwait(cond, mutex, &real);

	pthread_mutex_lock(&waiters_lock);
	LIST_REMOVE(&w, link);
	pthread_mutex_unlock(&waiters_lock);
	return error;
}

/* libuv treats an early end of a finite wait as a reason to read the clock again. */
int epoll_pwait(int fd, struct epoll_event *events, int count, int ms, const sigset_t *mask)
{
	if (!getenv("TIMESHIFT_WAKE") || ms == 0)
		return real_epoll(fd, events, count, ms, mask);
	for (;;) {
		const int ready =
			real_epoll(fd, events, count, ms < 0 || ms > POLL_MS ? POLL_MS : ms, mask);

		wake_outdated_waiters();
		if (ready || ms > 0)
			return ready;
	}
}

int epoll_wait(int fd, struct epoll_event *events, int count, int ms)
{
	return epoll_pwait(fd, events, count, ms, NULL);
}

int clock_nanosleep(clockid_t clock, int flags, const struct timespec *at, struct timespec *left)
{
	struct timespec real = *at;

	if (flags & TIMER_ABSTIME)
		real.tv_sec = at->tv_sec > *seconds ? at->tv_sec - *seconds : 0;
	return real_sleep(clock, flags, &real, left);
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
