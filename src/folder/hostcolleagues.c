// SPDX-License-Identifier: MIT
/* hostcolleagues.c - see hostcolleagues.h */
#include "folder/hostcolleagues.h"
#include "folder/host_impl.h"
#include "replica/parts/peers/node_people.h"

void hostcolleagues_note_roster(struct host *h)
{
	const uint32_t records = roster_records(node_people_roster(h->node));

	if (records != h->colleagues.records) /* An atomic store is too slow for every step. */
		h->colleagues.records = records;
}

void hostcolleagues_begin_review(struct host *h)
{
	hostcolleagues_note_roster(h);
	h->colleagues.reviewed_records = h->colleagues.records;
}

void hostcolleagues_set(struct host *h, enum colleagues colleagues)
{
	/* hostcolleagues_get() reads these two in the opposite order. */
	h->colleagues.verdict = (uint8_t)colleagues;
	h->colleagues.decided_records = h->colleagues.reviewed_records;
}

enum colleagues hostcolleagues_get(const struct host *h)
{
	const bool is_current = h->colleagues.decided_records == h->colleagues.records;
	const enum colleagues verdict = h->colleagues.verdict;

	if (verdict == COLLEAGUES_SOME) /* If it is outdated, a file stays here needlessly. */
		return verdict;
	return is_current ? verdict : COLLEAGUES_UNKNOWN;
}
