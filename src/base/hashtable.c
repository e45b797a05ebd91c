// SPDX-License-Identifier: MIT
/* hashtable.c - see hashtable.h */
#include "base/hashtable.h"
#include <assert.h>
#include <stdlib.h>

static struct hashtable_link *link_of(const struct hashtable *table, void *entry)
{
	return (void *)((char *)entry + table->link_offset);
}

static void **head_of(const struct hashtable *table, uint64_t hash)
{
	assert(table->chains);
	return &table->chains[hash & (table->buckets - 1)];
}

enum err hashtable_init(struct hashtable *table, size_t buckets, size_t link_offset)
{
	assert(buckets > 0 && (buckets & (buckets - 1)) == 0);
	void **chains = calloc(buckets, sizeof(*chains));

	if (!chains)
		return fail(ERR_NOMEM);
	*table = (struct hashtable){
		.chains = chains, .buckets = buckets, .link_offset = link_offset};
	return ERR_OK;
}

void hashtable_free(struct hashtable *table)
{
	free(table->chains);
	*table = (struct hashtable){0};
}

void hashtable_insert(struct hashtable *table, void *entry, uint64_t hash)
{
	void **head = head_of(table, hash);

	link_of(table, entry)->next = *head;
	*head = entry;
	table->count++;
}

void hashtable_remove(struct hashtable *table, void *entry, uint64_t hash)
{
	void **at = head_of(table, hash);

	while (*at != entry) {
		assert(*at);
		at = &link_of(table, *at)->next;
	}
	*at = link_of(table, entry)->next;
	table->count--;
}

void *hashtable_next(const struct hashtable *table, struct hashtable_cursor *cursor)
{
	void *entry = cursor->next;

	while (!entry && table->count > 0 && cursor->bucket < table->buckets)
		entry = table->chains[cursor->bucket++];
	if (entry)
		cursor->next = link_of(table, entry)->next;
	return entry;
}

enum err hashtable_resize(struct hashtable *table, size_t buckets,
			  uint64_t (*hash_of)(const void *entry))
{
	struct hashtable old = *table;
	struct hashtable_cursor cursor = {0};
	const enum err e = hashtable_init(table, buckets, old.link_offset);

	if (e)
		return e;
	for (void *entry; (entry = hashtable_next(&old, &cursor));)
		hashtable_insert(table, entry, hash_of(entry));
	hashtable_free(&old);
	return ERR_OK;
}
