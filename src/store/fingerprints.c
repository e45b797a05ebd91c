// SPDX-License-Identifier: MIT
/* fingerprints.c - remember which keys the blocks of sorted runs have: see fingerprints.h */
#include "store/fingerprints.h"
#include "base/hash.h"
#include "base/map.h"
#include <stdlib.h>

#define FINGERPRINT_LEN sizeof(uint64_t)

/* The blocks of a run are adjacent in the map. */
struct map_key {
	uint8_t at[2 * sizeof(uint64_t)];
};

static struct map_key map_key_of(struct block_id id)
{
	struct map_key key;

	bytes_put_be64(key.at, id.run_id);
	bytes_put_be64(key.at + sizeof(uint64_t), id.number);
	return key;
}

enum err fingerprints_find(struct fingerprints *f, struct block_id id, struct bytes key)
{
	const struct map_key block = map_key_of(id);
	struct bytes all;

	f->is_in_use = true;
	if (!f->blocks || !map_get(f->blocks, BYTES_OF(block.at), &all))
		return ERR_AGAIN;
	const uint64_t wanted = hash_xxh(key, id.run_id);

	assert(all.len % FINGERPRINT_LEN == 0);
	for (size_t at = 0; at < all.len; at += FINGERPRINT_LEN)
		if (memcmp(all.at + at, &wanted, FINGERPRINT_LEN) == 0)
			return ERR_OK;
	return ERR_NOENT;
}

void fingerprints_add(struct fingerprints *f, struct block_id id, const struct block *block)
{
	const struct map_key key = map_key_of(id);
	const size_t len = block->count * FINGERPRINT_LEN;

	assert(block->count > 0);
	/* A walk asks at random, so replacing other blocks would save no read. */
	if (fingerprints_bytes(f) + len > f->bytes_max)
		return;
	if (!f->blocks)
		f->blocks = map_new();
	uint64_t *all = f->blocks ? malloc(len) : NULL;

	if (!all)
		return;
	for (uint32_t k = 0; k < block->count; k++)
		all[k] = hash_xxh(block_key(block, k), id.run_id);
	(void)!map_put(f->blocks, BYTES_OF(key.at), (struct bytes){(const uint8_t *)all, len});
	free(all);
}

void fingerprints_forget_run(struct fingerprints *f, uint64_t run_id)
{
	const struct map_key first = map_key_of((struct block_id){run_id, 0});
	struct bytes key, value;

	while (f->blocks && map_next(f->blocks, BYTES_OF(first.at), false, &key, &value)) {
		struct map_key found;

		if (bytes_get_be64(key.at) != run_id)
			return;
		memcpy(found.at, key.at, sizeof(found.at));
		(void)map_del(f->blocks, BYTES_OF(found.at));
	}
}

uint64_t fingerprints_bytes(const struct fingerprints *f)
{
	return f->blocks ? map_bytes(f->blocks) : 0;
}

bool fingerprints_rest(struct fingerprints *f)
{
	if (f->is_in_use) { /* A walk may be under way. */
		f->is_in_use = false;
		return false;
	}
	fingerprints_release(f);
	return true;
}

void fingerprints_release(struct fingerprints *f)
{
	map_free(f->blocks);
	f->blocks = NULL;
}
