// SPDX-License-Identifier: MIT
/* loadwait.c - see loadwait.h */
#include "fuse/loadwait.h"
#include "folder/hostload.h"
#include "folder/hostsleep.h"
#include <linux/fuse.h>

#define REST_MS 10

struct attempt {
	const struct fuse_in_header *request; /* NULL outside loadwait_process() */
	uint64_t period;
	bool is_withheld;
};

static _Thread_local struct attempt attempt;

static bool is_wait_over(void *host)
{
	host_lock(host);
	const bool should_wait = hostload_update(host);

	host_unlock(host);
	return !should_wait;
}

void loadwait_process(struct mount *m, const struct fuse_buf *request,
		      void (*process)(struct mount *m, const struct fuse_buf *request))
{
	const struct eventcount_limits limits = {.timeout_ms = HOSTLOAD_WAIT_MS,
						 .rest_ms = REST_MS};

	for (;;) {
		attempt = (struct attempt){.request = request->mem,
					   .period = hostload_period(m->host)};
		process(m, request);
		attempt.request = NULL;
		if (!attempt.is_withheld)
			return;
		/* After the deadline or before a suspend, the next attempt is answered. */
		if (!hostsleep_wait(m->host, limits, is_wait_over, m->host))
			loadwait_stop(m);
	}
}

bool loadwait_withholds(struct mount *m, const struct fuse_out_header *reply)
{
	if (reply->error != -EROFS || !attempt.request || reply->unique != attempt.request->unique)
		return false;
	attempt.is_withheld = hostload_has_interfered(m->host, attempt.period);
	return attempt.is_withheld;
}

void loadwait_stop(struct mount *m)
{
	host_lock(m->host);
	hostload_end_waits(m->host);
	host_unlock(m->host);
}
