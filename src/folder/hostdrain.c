// SPDX-License-Identifier: MIT
/*
 * hostdrain.c - wait until a store that has lost its name has sent the changes that it accepted
 *
 * Unpacking a backup of the home directory first rewrites the mounted folder, and then replaces the
 * store.  If the folder stopped dead, the members could get the removal of a file, and never the
 * new file.  Such a folder therefore drains:
 *
 * D1  It shows as stopped, and refuses changes and flushes (hosthealth.c).
 * D2  It goes on sealing and sending through its open files.  Only the replica's timer still runs.
 * D3  It sends no promise, because the next start will not find what it stores (outgoing.c).
 * D4  It opens, creates and removes nothing by name, because the names belong to the restored store
 *     (files_allow_drain()).  A file that needs a new pack is therefore cut off.
 *
 * A journal that was overwritten in place cannot be continued, so its folder stops at once.
 */
#include "folder/hostdrain.h"
#include "base/cleanup.h"
#include "folder/host_impl.h"
#include "os/clock.h"
#include <stdlib.h>

#define REST_MS 10 /* between two looks at the members */

struct drain {
	struct host *host;
	struct node_member members[MEMBERS_MAX];
};

/* Return true if waiting can bring no further change to a member.  Call it under the lock. */
static bool is_finished(struct drain *d)
{
	struct node *node = d->host->node;
	struct node_keeping keeping;

	if (!d->host->health.is_draining)
		return true;
	if (!node_has_member_session(node))
		return true;
	if (!node_idle(node))
		return false;
	const uint32_t count = node_members(node, d->members, MEMBERS_MAX);

	for (const struct node_member *m = d->members; m < d->members + count; m++)
		if (!m->self && m->connected && m->lacks)
			return false;
	/* The contents follow only when a keeper asks for them. */
	node_keeping(node, &keeping);
	return keeping.current >= keeping.keepers - keeping.unreachable;
}

static bool test(void *drain)
{
	struct drain *d = drain;

	host_lock(d->host);
	const bool finished = is_finished(d);

	host_unlock(d->host);
	return finished;
}

void hostdrain_finish(struct host *h, uint64_t deadline_usec)
{
	if (!hosthealth_check_present(h))
		return;
	auto_free struct drain *d = malloc(sizeof(*d));
	const uint64_t left_usec = deadline_usec - MIN(deadline_usec, clock_usec());
	const struct eventcount_limits limits = {.timeout_ms = left_usec / 1000,
						 .rest_ms = REST_MS};

	(void)host_settle(h, 0); /* Open files become versions now. */
	if (d)
		d->host = h;
	if (!d || !host_wait(h, limits, test, d))
		report(REPORT_WARN,
		       "%s: the last changes may not have reached the other devices. Check them "
		       "with: "
		       "peerfs changes",
		       h->store);
	host_lock(h);
	hosthealth_stop(h, HOST_STOP_GONE, ERR_NOENT);
	host_unlock(h);
}
