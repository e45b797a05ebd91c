// SPDX-License-Identifier: MIT
/* hostsleep.c - see hostsleep.h */
#include "folder/hostsleep.h"
#include "os/clock.h"
#include "os/machine.h"

bool hostsleep_wait(struct host *h, struct eventcount_limits limits, bool (*test)(void *arg),
		    void *arg)
{
	assert(limits.timeout_ms != EVENTCOUNT_FOREVER);
	const uint64_t until_ms = clock_usec() / 1000 + limits.timeout_ms;

	for (uint64_t now_ms; (now_ms = clock_usec() / 1000) < until_ms;) {
		if (machine_is_suspending())
			break;
		limits.timeout_ms = MIN(until_ms - now_ms, (uint64_t)HOSTSLEEP_CHECK_MS);
		if (host_wait(h, limits, test, arg))
			return true;
	}
	return test(arg);
}
