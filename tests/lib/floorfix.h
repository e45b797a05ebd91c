/* SPDX-License-Identifier: MIT */
/* floorfix.h - truncate the logs of a host that is its folder's only device */
#ifndef FLOORFIX_H
#define FLOORFIX_H

#include "folder/host.h"
#include "os/clock.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/floor/node_floor.h"
#include "versionsfix.h"

#define FLOORFIX_NEVER (INT64_C(1) << 40) /* an age that no checkpoint has */

static inline bool floorfix_is_idle(void *host)
{
	struct checkpoint_status status;

	host_tick(host);
	host_lock(host);
	struct node *n = host_node(host);

	node_checkpoint_status(n, &status);
	const bool is_idle = !status.has_request && status.activity == CHECKPOINT_IDLE &&
			     !node_floor_is_busy(n) && node_settled(n);

	host_unlock(host);
	return is_idle;
}

/* Wait for at most a minute.  The test gives the host its ticks, so it is repeated on a timer. */
static inline bool floorfix_wait(struct host *h, bool (*test)(void *arg), void *arg)
{
	const uint64_t deadline = clock_usec() + UINT64_C(60000000);

	while (clock_usec() < deadline)
		if (host_wait(h, (struct eventcount_limits){.timeout_ms = 2}, test, arg))
			return true;
	return false;
}

/* Wait until checkpoints and the floor are at rest. */
static inline bool floorfix_run(struct host *h)
{
	return floorfix_wait(h, floorfix_is_idle, h);
}

/* Ask for a checkpoint, and for a truncation at the last one that has this age. */
static inline enum err floorfix_request(struct host *h, int64_t older_than_ms)
{
	struct event ev = {.kind = EV_TRUNCATE_LOGS};

	ev.truncation =
		(struct collect_request){.older_than_ms = older_than_ms, .trust_clock = true};
	host_tick(h); /* a new device has yet to state that it supports checkpoints */
	return host_step(h, &ev);
}

static inline bool floorfix_truncate(struct host *h, int64_t older_than_ms)
{
	return !floorfix_request(h, older_than_ms) && floorfix_run(h);
}

static inline uint64_t floorfix_number(struct host *h)
{
	host_lock(h);
	const uint64_t number = node_floor_number(host_node(h));

	host_unlock(h);
	return number;
}

static inline uint64_t floorfix_versions(struct host *h)
{
	host_lock(h);
	const uint64_t sum = versionsfix_sum(node_view(host_node(h)));

	host_unlock(h);
	return sum;
}

#endif
