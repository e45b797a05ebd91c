// SPDX-License-Identifier: MIT
/* file_load.c - fetch the blocks of an open file: see file_load.h */
#include "daemon/rpc/file_load.h"

#define NODES_WAIT_MS 10000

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

bool file_load_nodes(struct host *h, struct inode_id inode)
{
	return file_load_version_nodes(h, inode, (struct dot){0});
}

bool file_load_version_nodes(struct host *h, struct inode_id inode, struct dot version)
{
	const struct eventcount_limits limits = {.timeout_ms = NODES_WAIT_MS, .rest_ms = 1};
	struct event open = {.kind = EV_OPEN, .open = {.inode = inode, .version = version}};

	if (host_step(h, &open))
		return false;
	const enum err e = file_load(h, open.open.file, true, limits);

	return !host_release(h, open.open.file, false) && !e;
}
