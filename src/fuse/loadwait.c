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

static thread_local struct attempt attempt;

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

/* libfuse does not show a request's number, but a thread has only one change in progress. */
static bool is_current(fuse_req_t req)
{
	return attempt.request && attempt.request->pid == (uint32_t)fuse_req_ctx(req)->pid;
}

int loadwait_reply(fuse_req_t req, int error)
{
	const struct mount *m = fuse_req_userdata(req);

	if (error != EROFS || !is_current(req) || !hostload_has_interfered(m->host, attempt.period))
		return fuse_reply_err(req, error);
	attempt.is_withheld = true;
	fuse_reply_none(req);
	return 0;
}

void loadwait_stop(struct mount *m)
{
	host_lock(m->host);
	hostload_end_waits(m->host);
	host_unlock(m->host);
}
