/* SPDX-License-Identifier: MIT */
/* versionsfix.h - compare the versions of two views, wherever each keeps them */
#ifndef VERSIONSFIX_H
#define VERSIONSFIX_H

#include "base/hash.h"
#include "base/map.h"
#include "replica/tree/history/history.h"
#include "replica/tree/query/holding.h"

static inline void versionsfix_note(struct map *seen, const struct head *version, uint64_t *sum)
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
static inline uint64_t versionsfix_sum(struct view *v)
{
	struct map *seen = map_new();
	auto_past past = {0};
	struct rkey at = {0};
	uint64_t sum = 0;

	for (struct inode_id id = {0, 0}; !holding_next(v, &id);) {
		auto_inode row = {0};

		if (!cells_inode(v, id, &row) || row.type != TYPE_FILE)
			continue;
		for (uint32_t k = 0; k < row.heads_count; k++)
			versionsfix_note(seen, &row.heads[k], &sum);
	}
	for (enum history_found found; (found = history_scan(v, &at, NULL, &past));)
		if (found == HISTORY_FOUND_VERSION)
			versionsfix_note(seen, &past.h, &sum);
	map_free(seen);
	return sum;
}

#endif
