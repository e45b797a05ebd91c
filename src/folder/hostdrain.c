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
 * D5  At its end, it lists the files whose changes neither a member nor the restored store has.
 *
 * A journal that was overwritten in place cannot be continued, so its folder stops at once.
 */
#include "folder/hostdrain.h"
#include "base/cleanup.h"
#include "folder/host_impl.h"
#include "folder/tour.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "replica/parts/copies/unsent.h"
#include "store/aside.h"
#include "store/dropped.h"
#include "store/journal.h"

#define REST_MS 10 /* between two looks at the members */

/* Return true if waiting can bring no further change to a member.  Call it under the lock. */
static bool is_finished(struct host *h)
{
	const struct unsent *unsent = &(struct unsent){0}; /* A drain asks no helper. */
	struct node *node = h->node;
	struct node_keeping keeping;

	if (!h->health.is_draining)
		return true;
	if (!node_has_member_session(node))
		return true;
	if (unsent_is_nothing(unsent, node))
		return true;
	if (!node_idle(node) || unsent_report(unsent, node, NULL, clock_usec()).has_changes)
		return false;
	/* The contents follow only when a keeper asks for them. */
	node_keeping(node, &keeping);
	return keeping.current >= keeping.keepers - keeping.unreachable;
}

static bool test(void *host)
{
	host_lock(host);
	const bool finished = is_finished(host);

	host_unlock(host);
	return finished;
}

/* ---- D5 ---- */

struct search {
	struct host *host;
	uint64_t restored_end; /* of the journal */
	struct wr lines;
};

/* Return the end of the journal that the next start will open, or 0 if it is unusable. */
static uint64_t find_restored_end(const char *store)
{
	auto_fd dir = aside_open_dir(store, ".");
	struct journal *journal = NULL;
	atomic_bool broken = false;
	const uint64_t end = journal_open(dir, true, &broken, &journal) ? 0 : journal_end(journal);

	journal_close(journal);
	return end;
}

static void examine(void *search, const struct tour_item *item)
{
	struct search *s = search;
	struct node *node = s->host->node;

	host_lock(s->host);
	const bool is_lost = unsent_is_lost_after(node, item->inode, item->file, s->restored_end);

	host_unlock(s->host);
	if (is_lost)
		dropped_put_line(&s->lines, item->path + (item->path[0] == '/'));
}

static void ignore_long_path(void *search, const char *path)
{
	(void)search, (void)path;
}

static void list_dropped(struct host *h)
{
	if (!host_is_displaced(h))
		return;
	if (!aside_has(h->store, "journal")) /* The store may come back with all its changes. */
		return;
	struct search s = {.host = h, .restored_end = find_restored_end(h->store)};
	const struct tour_visitor visitor = {
		.arg = &s, .entry = examine, .skipped = ignore_long_path};

	if (s.restored_end == files_journal_end(h->files)) /* It has come back. */
		return;
	enum err e = tour(h, &visitor, &(uint64_t){0});

	if (s.lines.len) {
		report(REPORT_WARN,
		       "%s: the last changes of some files are lost. Run: peerfs status", h->store);
		const enum err added = dropped_add(h->store, wr_view(&s.lines));

		e = e ? e : added;
	}
	if (e)
		report(REPORT_WARN, "%s: cannot list the files whose changes are lost: %s",
		       h->store, err_text(e));
	wr_fini(&s.lines);
}

void hostdrain_finish(struct host *h, uint64_t deadline_usec)
{
	if (!hosthealth_check_present(h))
		return;
	const struct eventcount_limits limits = {
		.timeout_ms = (uint64_t)clock_timeout_ms(deadline_usec), .rest_ms = REST_MS};

	(void)host_settle(h, 0); /* Open files become versions now. */
	if (!host_wait(h, limits, test, h))
		report(REPORT_WARN,
		       "%s: the last changes may not have reached the other computers. Check them "
		       "with: peerfs changes",
		       h->store);
	list_dropped(h);
	host_lock(h);
	hosthealth_stop(h, HOST_STOP_GONE, ERR_NOENT);
	host_unlock(h);
}
