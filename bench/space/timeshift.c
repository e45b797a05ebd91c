// SPDX-License-Identifier: MIT
/*
 * timeshift.c - let time pass quickly for a daemon
 *
 * Preload this library.  TIMESHIFT names a file with a number of seconds (8 bytes, in host order),
 * which another process may raise at any time.  The wall clock and the monotonic clocks are ahead
 * by that much, so the daemon believes that it has been running for so long.
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

static const _Atomic int64_t *seconds;
static int (*real_gettime)(clockid_t, struct timespec *);
static int (*real_timedwait)(pthread_cond_t *, pthread_mutex_t *, const struct timespec *);
static int (*real_sleep)(clockid_t, int, const struct timespec *, struct timespec *);

__attribute__((constructor)) static void setup(void)
{
	const char *path = getenv("TIMESHIFT");
	const int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;

	seconds = mmap(NULL, sizeof(*seconds), PROT_READ, MAP_SHARED, fd, 0);
	*(void **)&real_gettime = dlsym(RTLD_NEXT, "clock_gettime");
	*(void **)&real_timedwait = dlsym(RTLD_NEXT, "pthread_cond_timedwait");
	*(void **)&real_sleep = dlsym(RTLD_NEXT, "clock_nanosleep");
	if (seconds == MAP_FAILED || !real_gettime || !real_timedwait || !real_sleep)
		abort();
	(void)close(fd);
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
	const struct timespec real = {.tv_sec = at->tv_sec - *seconds, .tv_nsec = at->tv_nsec};

	return real_timedwait(cond, mutex, &real);
}

int clock_nanosleep(clockid_t clock, int flags, const struct timespec *at, struct timespec *left)
{
	struct timespec real = *at;

	if (flags & TIMER_ABSTIME)
		real.tv_sec -= *seconds;
	return real_sleep(clock, flags, &real, left);
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
