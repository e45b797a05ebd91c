// SPDX-License-Identifier: MIT
/*
 * node_history_range.c - how far back the histories of the members go
 *
 * A purge finds files in the admin's history, so it can miss what only other members retain.  Each
 * member therefore reports a start and a retention time.  Its history has nothing that ended before
 * the start, or longer ago than the retention time.
 *
 * Both come from the rows that the last round of the collector has left, and not from what was
 * asked for.  They are therefore true after a gc that had to keep versions, and with a new index.
 * A purge ends with such a round.  A member that has learned of a change late, or does not trust
 * its clock yet, keeps rows beyond its retention time.  It then states no retention time.
 *
 * Dropped rows stay in the store's files.  The report therefore has a second range, for the history
 * that the last purge has left in those.
 *
 * I1  expiry alone never changes the report: only a requested round moves the start forward
 * I2  zeros promise nothing
 */
#include "replica/parts/gc/node_history_range.h"
#include "replica/parts/core/core.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/floor/node_purge.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/retention/history_gap.h"
#include "replica/tree/notes.h"

static int64_t founded_ms(const struct node *n)
{
	uint32_t first = 0;
	struct hash hash;
	const struct member_record *founding = roster_next_said(n->roster, &first, &hash);

	return founding ? founding->wall_ms : 0;
}

static struct history_range present_range(const struct node *n,
					  const struct checkpoint_report *last)
{
	const struct history_range stated = last->history;
	struct collect_range found;

	if (history_gap_is_open(n->kv))
		return (struct history_range){0}; /* I2 */
	/* A restart may have lost the result of a purge's round. */
	if (!node_collect_range(n, &found))
		return node_purge_erased(n) > last->erased ? (struct history_range){0} : stated;
	/* A new folder needs no reports until history expires or is dropped. */
	if (!last->serial && !found.requested_ms && found.expired_ms <= founded_ms(n))
		return stated;
	if (stated.start_ms && stated.keep_ms == found.keep_ms &&
	    stated.start_ms >= found.requested_ms && stated.start_ms <= found.start_ms)
		return stated; /* I1 */
	return (struct history_range){found.start_ms, found.keep_ms};
}

static struct history_range further(struct history_range a, struct history_range b)
{
	return (struct history_range){MIN(a.start_ms, b.start_ms),
				      a.keep_ms && b.keep_ms ? MAX(a.keep_ms, b.keep_ms) : 0};
}

void node_history_range_update(const struct node *n, struct checkpoint_report *report)
{
	struct purge_status purge;

	node_purge_status(n, &purge);
	/* The truncation has written the history into the journal, where a later gc leaves it. */
	if (report->floor < purge.number && node_floor_number(n) >= purge.number)
		report->stored = report->history;
	report->history = present_range(n, report);
	if (report->erased < purge.number)
		report->stored = further(report->stored, report->history);
}

int64_t node_history_range_own_start_ms(const struct node *n, int64_t known_ms)
{
	int64_t stated_ms = 0;

	(void)!notes_stated_start(n->kv, &stated_ms); /* the index reports its own failures */
	const int64_t start_ms = MAX(known_ms, stated_ms);

	return start_ms > founded_ms(n) ? start_ms : 0;
}

bool node_history_range_is_before(struct history_range range, int64_t start_ms, int64_t now_ms)
{
	return range.start_ms < start_ms && (!range.keep_ms || range.keep_ms > now_ms - start_ms);
}
