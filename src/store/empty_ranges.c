// SPDX-License-Identifier: MIT
/*
 * empty_ranges.c - see empty_ranges.h
 *
 * I1  no two ranges overlap, so a new row splits at most one
 */
#include "store/empty_ranges.h"
#include "replica/db/kv.h"

struct range {
	struct bytes start, end;
};

/* Find the first range that ends after a key. */
static bool next_range(const struct empty_ranges *ranges, struct bytes key, struct range *ret)
{
	return ranges->by_end && map_next(ranges->by_end, key, true, &ret->end, &ret->start);
}

static struct bytes copy_key(struct bytes key, uint8_t to[KV_KEY_MAX])
{
	assert(key.len <= KV_KEY_MAX);
	return (struct bytes){memcpy(to, key.at, key.len), key.len};
}

void empty_ranges_clear(struct empty_ranges *ranges)
{
	map_free(ranges->by_end);
	ranges->by_end = NULL;
}

void empty_ranges_add(struct empty_ranges *ranges, struct bytes start, struct bytes end)
{
	uint8_t start_copy[KV_KEY_MAX], end_copy[KV_KEY_MAX];
	struct range old;

	assert(bytes_compare(start, end) < 0);
	end = copy_key(end, end_copy);
	while (next_range(ranges, start, &old) && bytes_compare(old.start, end) < 0) {
		assert(bytes_compare(old.end, end) <= 0); /* I1 */
		if (bytes_compare(old.start, start) < 0)
			start = copy_key(old.start, start_copy);
		(void)map_del(ranges->by_end, old.end);
	}
	if (!ranges->by_end)
		ranges->by_end = map_new();
	if (ranges->by_end && map_put(ranges->by_end, end, start))
		empty_ranges_clear(ranges);
}

bool empty_ranges_find(const struct empty_ranges *ranges, struct bytes key, struct bytes *ret_end)
{
	struct range range;

	if (!next_range(ranges, key, &range) || bytes_compare(range.start, key) > 0)
		return false;
	*ret_end = range.end;
	return true;
}

void empty_ranges_split(struct empty_ranges *ranges, struct bytes key)
{
	struct range range;

	if (!next_range(ranges, key, &range) || bytes_compare(range.start, key) >= 0)
		return;
	if (map_put(ranges->by_end, key, range.start) || map_put(ranges->by_end, range.end, key))
		empty_ranges_clear(ranges);
}
