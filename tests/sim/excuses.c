// SPDX-License-Identifier: MIT
/* excuses.c - see excuses.h */
#include "excuses.h"
#include <assert.h>
#include <stdio.h>

static_assert(EXCUSES <= 32, "a set of excuses has 32 bits");

static const char *const names[EXCUSES] = {
	[EXCUSE_STALE_EDIT] = "lost block: a stale device edited or revived its version",
	[EXCUSE_STALE_DECISION] = "lost block: an admin decided on a stale roster",
	[EXCUSE_STALE_COLLECTOR] = "lost block: a restored or removed device freed it",
	[EXCUSE_UNKNOWN_MANIFEST] = "lost block: no member had its manifest",
	[EXCUSE_OTHER_ALERTS] = "lost block: collected before a mass change was rejected",
	[EXCUSE_LATE_REJECTION] = "lost block: the rejection arrived after the collection",
	[EXCUSE_HELPER_LOST] = "lost block: a helper lost its store",
	[EXCUSE_RELIED_ON_AUTHOR] = "lost block: a cache relied on a restored author",
	[EXCUSE_RELIED_ON_KEEPER] = "lost block: a restored device relied on an old promise",
	[EXCUSE_DISMISSED_CACHE] = "lost block: a removed cache relied on an ended promise",
	[EXCUSE_ENDED_BY_AUTHOR] = "no copy: its author had replaced or removed it",
	[EXCUSE_EQUAL_COPY] = "no copy: another conflict copy has the same contents",
	[EXCUSE_REMOVED_KNOWINGLY] = "no copy: another device had seen and removed it",
	[EXCUSE_QUARANTINED_EDIT] = "no copy: a quarantined edit had replaced it",
	[EXCUSE_RETIRED_AUTHOR] = "no copy: its retired author has loaded nothing since",
	[EXCUSE_NEVER_RESCUED] = "no copy: its author cannot return",
	[EXCUSE_NAME_HELD_BACK] = "not shown: an earlier name is held back or rejected",
	[EXCUSE_JOINER] = "not shown: a joiner has not loaded a checkpoint yet",
	[EXCUSE_UNSYNCED_BUNDLE] = "skipped: its author lost the bundle in a power failure",
	[EXCUSE_LESS_HISTORY] = "not in the history: expired, purged or not fetched",
	[EXCUSE_LOST_HISTORY] = "not in the history: all members were restored past it",
	[EXCUSE_SURVIVES_PURGE] = "survives a purge: it was copied or quarantined",
	[EXCUSE_LIAR_STALLS] = "stalled: a liar is the only source of the history",
	[EXCUSE_ABSENT_MEMBER] = "stalled: a load waits for a member that has left",
	[EXCUSE_EMPTY_DRAFT] = "changed as well: its flushed draft was empty already",
};

static uint32_t used; /* A process runs one world at a time. */

bool excuses_use(enum excuse excuse, bool applies)
{
	if (applies)
		used |= EXCUSE_BIT(excuse);
	return applies;
}

void excuses_use_all(uint32_t set)
{
	used |= set;
}

void excuses_collect(uint64_t counts[EXCUSES])
{
	for (unsigned k = 0; k < EXCUSES; k++)
		counts[k] += (used & EXCUSE_BIT(k)) != 0;
	used = 0;
}

void excuses_print(const uint64_t counts[EXCUSES], uint64_t worlds)
{
	printf("of %llu worlds, these needed an excuse of the oracle:\n",
	       (unsigned long long)worlds);
	for (unsigned k = 0; k < EXCUSES; k++) {
		assert(names[k]);
		printf("%8llu  %s\n", (unsigned long long)counts[k], names[k]);
	}
}
