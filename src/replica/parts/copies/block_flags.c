// SPDX-License-Identifier: MIT
/* block_flags.c - one byte of flags for each of very many blocks */
#include "replica/parts/copies/block_flags.h"
#include <stdlib.h>

#define FIRST_BUCKETS 256

struct flagged {
	struct hashtable_link link;
	uint8_t prefix[15]; /* of the name, which is a cryptographic hash */
	uint8_t flags;
};

static uint64_t hash_of(const void *entry)
{
	return bytes_get_be64(((const struct flagged *)entry)->prefix);
}

static struct flagged *find(const struct block_flags *all, const struct hash *name)
{
	struct flagged *f = hashtable_chain(&all->table, bytes_get_be64(name->b));

	while (f && memcmp(f->prefix, name->b, sizeof(f->prefix)) != 0)
		f = f->link.next;
	return f;
}

uint8_t block_flags_get(const struct block_flags *all, const struct hash *name)
{
	const struct flagged *f = find(all, name);

	return f ? f->flags : 0;
}

static enum err make_room(struct hashtable *table)
{
	if (!table->buckets)
		return hashtable_init(table, FIRST_BUCKETS, offsetof(struct flagged, link));
	if (table->count < 2 * table->buckets)
		return ERR_OK;
	return hashtable_resize(table, 4 * table->buckets, hash_of);
}

enum err block_flags_set(struct block_flags *all, const struct hash *name, uint8_t flags)
{
	struct flagged *f = find(all, name);

	if (!f) {
		f = make_room(&all->table) ? NULL : malloc(sizeof(*f));
		if (!f)
			return fail(ERR_NOMEM);
		memcpy(f->prefix, name->b, sizeof(f->prefix));
		hashtable_insert(&all->table, f, hash_of(f));
	}
	f->flags = flags;
	return ERR_OK;
}

void block_flags_clear(struct block_flags *all)
{
	struct hashtable_cursor cursor = {0};

	for (void *f; (f = hashtable_next(&all->table, &cursor));)
		free(f);
	hashtable_free(&all->table);
}
