/* SPDX-License-Identifier: MIT */
/* floorfix.h - truncate the logs of a host that is its folder's only device */
#ifndef FLOORFIX_H
#define FLOORFIX_H

#include "base/map.h"
#include "folder/host.h"
#include "os/clock.h"
#include "replica/node_checkpoint.h"
#include "replica/node_floor.h"
#include "replica/tree/history.h"
#include "replica/tree/holding.h"

#define FLOORFIX_NEVER (INT64_C(1) << 40) /* an age that no checkpoint has */

static inline bool floorfix_is_idle(void *host)
{
	struct node *n = host_node(host);
	struct checkpoint_status status;

	host_tick(host);
	host_lock(host);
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

static inline void floorfix_note(struct map *seen, const struct head *version, uint64_t *sum)
{
	const struct bytes key = {(const uint8_t *)&version->o.dot, sizeof(version->o.dot)};
	struct bytes value;

	if (map_get(seen, key, &value))
		return;
	if (map_put(seen, key, bytes_text("")))
		abort();
	*sum += hash_xxh(version->content, 0);
}

/* Return a checksum of the contents of all current and retained versions. */
static inline uint64_t floorfix_versions(struct host *h)
{
	struct view *v = node_view(host_node(h));
	struct map *seen = map_new();
	auto_past past = {0};
	struct rkey at = {0};
	uint64_t sum = 0;

	host_lock(h);
	for (struct inode_id id = {0, 0}; !holding_next(v, &id);) {
		auto_inode row = {0};

		if (!cells_inode(v, id, &row) || row.type != TYPE_FILE)
			continue;
		for (uint32_t k = 0; k < row.heads_count; k++)
			floorfix_note(seen, &row.heads[k], &sum);
	}
	for (enum history_found found; (found = history_scan(v, &at, NULL, &past));)
		if (found == HISTORY_FOUND_VERSION)
			floorfix_note(seen, &past.h, &sum);
	host_unlock(h);
	map_free(seen);
	return sum;
}

#endif
