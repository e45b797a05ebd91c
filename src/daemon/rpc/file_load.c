// SPDX-License-Identifier: MIT
/* file_load.c - fetch the blocks of an open file: see file_load.h */
#include "daemon/rpc/file_load.h"

struct attempt {
	struct host *host;
	struct event event;
	enum err result;
};

/* Return true if the load has ended or made progress, which restarts the timeout. */
static bool try_load(void *attempt)
{
	struct attempt *a = attempt;
	const uint64_t before = a->event.load.off;

	a->result = host_step(a->host, &a->event);
	return a->result != ERR_AGAIN || a->event.load.off != before;
}

enum err file_load(struct host *h, uint64_t file, bool nodes_only, struct eventcount_limits limits)
{
	struct attempt a = {.host = h, .event.kind = EV_LOAD, .result = ERR_BUSY};

	a.event.load.file = file;
	a.event.load.nodes_only = nodes_only;
	while (a.result == ERR_BUSY || a.result == ERR_AGAIN)
		if (!host_wait(h, limits, try_load, &a))
			return fail(ERR_UNREACHABLE);
	return a.result;
}
