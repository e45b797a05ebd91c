// SPDX-License-Identifier: MIT
/* busypoll.c - poll briefly for the next request: see busypoll.h */
#include "fuse/busypoll.h"
#include "base/bytes.h"
#include "os/clock.h"

void busypoll_wait(struct busypoll *b, bool (*is_ready)(void *arg), void *arg)
{
	if (b->left) {
		b->left--;
		return;
	}
	const uint64_t until = clock_usec() + BUSYPOLL_USEC;

	/* With sched_yield(), a busy machine would not run this thread again for milliseconds. */
	while (clock_usec() < until) {
		if (is_ready(arg)) {
			b->pause /= 2;
			return;
		}
	}
	b->left = b->pause = MIN(4 * b->pause + 1, BUSYPOLL_PAUSE_MAX);
}
