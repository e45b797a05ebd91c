/* SPDX-License-Identifier: MIT */
/*
 * hashtable.h - an intrusive hash table with chaining
 *
 * An entry embeds one struct hashtable_link for each table that it is in.  The caller owns the
 * entries, computes the hashes and compares the keys.  The low bits of a hash select the bucket.
 * Several entries may have the same key.  To find an entry, search its chain:
 *
 *	struct item *item = hashtable_chain(&table, hash_of(key));
 *
 *	while (item && item->key != key)
 *		item = item->link.next;
 *
 * Only hashtable_init() and hashtable_resize() allocate, so an insertion cannot fail.  The order of
 * the entries depends only on the calls made, as the simulator requires.  There is no locking.
 */
#ifndef HASHTABLE_H
#define HASHTABLE_H

#include "base/err.h"
#include <stddef.h>
#include <stdint.h>

struct hashtable_link {
	void *next; /* the next entry in the chain, or NULL */
};

/* Callers may read the fields.  A zeroed table is empty and may be searched, iterated and freed. */
struct hashtable {
	void **chains;
	size_t buckets; /* a power of two */
	size_t count; /* of entries */
	size_t link_offset;
};

/* The position of an iteration.  It starts zeroed. */
struct hashtable_cursor {
	size_t bucket;
	void *next;
};

/* Create an empty table.  buckets is a power of two, and link_offset is the offsetof() the link in
 * an entry.  On ERR_NOMEM the table is unchanged. */
enum err hashtable_init(struct hashtable *table, size_t buckets, size_t link_offset) MUST_USE;

/* Free the buckets, but not the entries, and zero the table. */
void hashtable_free(struct hashtable *table);

/* Return the first entry of the chain for a hash, or NULL.  The chain also has other hashes. */
static inline void *hashtable_chain(const struct hashtable *table, uint64_t hash)
{
	return table->count ? table->chains[hash & (table->buckets - 1)] : NULL;
}

/* Insert an entry at the front of its chain. */
void hashtable_insert(struct hashtable *table, void *entry, uint64_t hash);

/* Remove an entry.  It must be in the table under this hash. */
void hashtable_remove(struct hashtable *table, void *entry, uint64_t hash);

/* Return the next entry, or NULL after the last.  The order is by bucket, then along the chain.
 * The caller may remove and free the returned entry, but must not change the table otherwise. */
void *hashtable_next(const struct hashtable *table, struct hashtable_cursor *cursor);

/* Change the number of buckets to another power of two.  On ERR_NOMEM the table is unchanged and
 * still works. */
enum err hashtable_resize(struct hashtable *table, size_t buckets,
			  uint64_t (*hash_of)(const void *entry));

#endif
