// SPDX-License-Identifier: MIT
/* anticipated.c - the blocks that have arrived ahead of their version: see anticipated.h */
#include "replica/retention/anticipated.h"
#include "base/duration.h"

/* Each expiry reads the whole set. */
constexpr uint64_t BETWEEN_EXPIRIES_USEC = 10 * SECOND_USEC;

void anticipated_fini(struct anticipated *set)
{
	map_free(set->blocks);
	set->blocks = nullptr;
}

bool anticipated_is_empty(const struct anticipated *set)
{
	return !set->blocks || map_count(set->blocks) == 0;
}

enum err anticipated_add(struct anticipated *set, const struct hash *block, uint64_t until_usec)
{
	if (!set->blocks)
		set->blocks = map_new();
	if (!set->blocks)
		return fail(ERR_NOMEM);
	if (map_count(set->blocks) == ANTICIPATED_MAX)
		return ERR_OK;
	set->due_usec = MIN(anticipated_deadline(set), until_usec);
	return map_put(set->blocks, BYTES_OF(block->b),
		       (struct bytes){(const uint8_t *)&until_usec, sizeof(until_usec)});
}

void anticipated_remove(struct anticipated *set, const struct hash *block)
{
	if (set->blocks && map_del(set->blocks, BYTES_OF(block->b)) && anticipated_is_empty(set))
		anticipated_fini(set);
}

static bool next_entry(const struct anticipated *set, struct hash *block, uint64_t *ret_until_usec)
{
	struct bytes key, value;

	if (!set->blocks || !map_next(set->blocks, BYTES_OF(block->b), true, &key, &value))
		return false;
	assert(key.len == HASH_LEN && value.len == sizeof(*ret_until_usec));
	memcpy(block->b, key.at, HASH_LEN);
	memcpy(ret_until_usec, value.at, value.len);
	return true;
}

bool anticipated_next(const struct anticipated *set, struct hash *block)
{
	return next_entry(set, block, &(uint64_t){0});
}

uint64_t anticipated_deadline(const struct anticipated *set)
{
	return anticipated_is_empty(set) ? UINT64_MAX : set->due_usec;
}

void anticipated_expire(struct anticipated *set, uint64_t now_usec)
{
	if (anticipated_deadline(set) > now_usec)
		return;
	struct hash block = {};
	uint64_t until_usec, earliest_usec = UINT64_MAX;
	bool has_expired = false;

	while (next_entry(set, &block, &until_usec)) {
		if (until_usec > now_usec) {
			earliest_usec = MIN(earliest_usec, until_usec);
			continue;
		}
		anticipated_remove(set, &block);
		has_expired = true;
	}
	set->abandoned += has_expired;
	set->due_usec = MAX(earliest_usec, now_usec + BETWEEN_EXPIRIES_USEC);
}

void anticipated_abandon(struct anticipated *set)
{
	set->abandoned += !anticipated_is_empty(set);
	anticipated_fini(set);
}
