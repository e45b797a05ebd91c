// SPDX-License-Identifier: MIT
/* node_import.c - which roster records and bundles the replica holds: see node_import.h */
#include "replica/node_import.h"
#include "replica/node_impl.h"

bool node_import_has_record(const struct node *n, const struct hash *record)
{
	return roster_has(n->roster, record);
}

static bool is_held_at(struct log *log, struct where in, const struct bundle_tag *tag)
{
	const struct bundle_tag held = log_tag(log, in);

	return memcmp(&held, tag, sizeof(held)) == 0;
}

/* Return the number of bundles before a branch, which numbers its own from 1. */
static uint64_t bundles_before(const struct log *log, const struct log_inc *branch)
{
	uint64_t count = 0;

	for (uint32_t hops = 0; branch && branch->trunk.inc && hops < log_incs(log); hops++) {
		count += branch->trunk.seq;
		branch = log_find(log, branch->trunk.inc);
	}
	return count;
}

bool node_import_has_bundle(const struct node *n, const struct bundle_head *head,
			    const struct hash *hash)
{
	const struct bundle_tag tag = bundle_tag_of(hash);

	if (is_held_at(n->log, (struct where){head->inc, head->seq}, &tag))
		return true;
	for (uint32_t k = 0; log_forks(n->log) && k < log_incs(n->log); k++) {
		const struct log_inc *branch = log_inc_at(n->log, k);
		const uint64_t before = bundles_before(n->log, branch);

		if (branch->trunk.inc && head->seq > before &&
		    is_held_at(n->log, (struct where){branch->inc, head->seq - before}, &tag))
			return true;
	}
	return false;
}

uint64_t node_import_count(const struct node *n)
{
	return roster_records(n->roster) + log_arrivals(n->log) - 1;
}
