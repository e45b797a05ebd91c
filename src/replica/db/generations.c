// SPDX-License-Identifier: MIT
/*
 * generations.c - see generations.h
 *
 * The top bit of a key's first byte says to which set a row belongs.  It is clear in the live rows
 * until the first swap, so most indexes never need a key to be copied.
 */
#include "replica/db/generations.h"
#include "replica/db/schema.h"
#include <stdlib.h>

#define SECOND_SET 0x80
#define CLEAR_ROWS 2048

struct table_set {
	struct kv kv;
	struct kv *below;
	uint8_t bit[SECOND_SET]; /* by table letter: 0 or SECOND_SET */
	uint8_t found[KV_KEY_MAX]; /* the key that the last search returned */
};

/* Where the clearing goes on.  A search from the start would pass over all deleted rows again. */
struct cleared {
	size_t tables; /* of the schema that are empty */
	size_t key_len; /* 0: no row of the next table has been deleted */
	uint8_t key[KV_KEY_MAX];
};

struct generations {
	struct table_set live, spare;
	struct cleared cleared;
	bool is_swapped, is_empty;
	uint64_t claims, holder;
};

static const uint8_t swapped_key[] = {TABLE_STATE, STATE_SWAPPED};

static struct bytes stored_key(const struct table_set *set, struct bytes key,
			       uint8_t copy[KV_KEY_MAX])
{
	assert(key.at[0] < SECOND_SET);
	if (!set->bit[key.at[0]])
		return key;
	memcpy(copy, key.at, key.len);
	copy[0] |= SECOND_SET;
	return (struct bytes){copy, key.len};
}

static enum err set_get(void *self, struct bytes key, struct bytes *ret)
{
	const struct table_set *set = self;
	uint8_t copy[KV_KEY_MAX];

	return set->below->ops->get(set->below->self, stored_key(set, key, copy), ret);
}

static enum err set_has(void *self, struct bytes key)
{
	const struct table_set *set = self;
	uint8_t copy[KV_KEY_MAX];

	return kv_has(set->below, stored_key(set, key, copy));
}

static enum err set_put(void *self, struct bytes key, struct bytes value)
{
	const struct table_set *set = self;
	uint8_t copy[KV_KEY_MAX];

	return set->below->ops->put(set->below->self, stored_key(set, key, copy), value);
}

static enum err set_del(void *self, struct bytes key)
{
	const struct table_set *set = self;
	uint8_t copy[KV_KEY_MAX];

	return set->below->ops->del(set->below->self, stored_key(set, key, copy));
}

static enum err set_next(void *self, const struct kv_from *from, struct bytes *key,
			 struct bytes *value)
{
	struct table_set *set = self;
	struct kv_from stored = *from;
	uint8_t copy[KV_KEY_MAX];

	assert(from->within > 0); /* the tables of a set are not adjacent */
	stored.key = stored_key(set, from->key, copy);
	const enum err e = set->below->ops->next(set->below->self, &stored, key, value);

	if (e || key->at[0] < SECOND_SET)
		return e;
	memcpy(set->found, key->at, key->len);
	set->found[0] -= SECOND_SET;
	key->at = set->found;
	return ERR_OK;
}

static uint64_t set_disk_reads(void *self)
{
	return kv_disk_reads(((struct table_set *)self)->below);
}

static const struct kv_ops set_ops = {.get = set_get,
				      .has = set_has,
				      .put = set_put,
				      .del = set_del,
				      .next = set_next,
				      .disk_reads = set_disk_reads};

static void assign_tables(struct generations *g)
{
	const struct schema_table *table;

	memset(g->spare.bit, SECOND_SET, sizeof(g->spare.bit));
	for (size_t k = 0; (table = schema_table_at(k)); k++) {
		g->live.bit[table->letter] = table->dropped && g->is_swapped ? SECOND_SET : 0;
		g->spare.bit[table->letter] = g->live.bit[table->letter] ^ SECOND_SET;
	}
}

static enum err first_spare_row(struct generations *g, struct bytes *key)
{
	const struct schema_table *table;
	struct bytes value;
	enum err e = ERR_NOENT;

	for (size_t k = 0; e == ERR_NOENT && (table = schema_table_at(k)); k++)
		e = kv_next_in(&g->spare.kv, (struct bytes){&table->letter, 1}, 1, false, key,
			       &value);
	return e;
}

struct generations *generations_new(struct kv *kv)
{
	struct bytes row;
	const enum err e = kv_get(kv, BYTES_OF(swapped_key), &row);
	struct generations *g = !e || e == ERR_NOENT ? calloc(1, sizeof(*g)) : NULL;

	if (!g)
		return NULL;
	g->live = (struct table_set){.kv = {&set_ops, &g->live}, .below = kv};
	g->spare = (struct table_set){.kv = {&set_ops, &g->spare}, .below = kv};
	g->is_swapped = !e;
	assign_tables(g);
	const enum err search = first_spare_row(g, &row);

	g->is_empty = search == ERR_NOENT;
	if (!search || g->is_empty)
		return g;
	free(g);
	return NULL;
}

void generations_free(struct generations *g)
{
	free(g);
}

struct kv *generations_live(struct generations *g)
{
	return &g->live.kv;
}

struct kv *generations_spare(struct generations *g)
{
	return &g->spare.kv;
}

uint64_t generations_claim(struct generations *g)
{
	g->is_empty = false;
	g->holder = ++g->claims;
	return g->holder;
}

bool generations_is_held(const struct generations *g, uint64_t claim)
{
	return claim && claim == g->holder;
}

bool generations_is_claimed(const struct generations *g)
{
	return g->holder != 0;
}

void generations_release(struct generations *g, uint64_t claim)
{
	if (generations_is_held(g, claim))
		g->holder = 0;
}

bool generations_has_garbage(const struct generations *g)
{
	return !g->holder && !g->is_empty;
}

/* Delete the next row of a spare table.  Returns ERR_NOENT if there is none. */
static enum err clear_row(struct generations *g, uint8_t letter)
{
	struct cleared *c = &g->cleared;
	struct bytes key, value;

	c->key[0] = letter;
	const enum err e = kv_next_in(&g->spare.kv, (struct bytes){c->key, MAX(c->key_len, 1)}, 1,
				      false, &key, &value);

	if (e)
		return e;
	memcpy(c->key, key.at, key.len);
	c->key_len = key.len;
	return kv_del(&g->spare.kv, (struct bytes){c->key, c->key_len});
}

enum err generations_clear(struct generations *g)
{
	const struct schema_table *table;

	for (uint32_t rows = 0; (table = schema_table_at(g->cleared.tables)); rows++) {
		const enum err e = rows < CLEAR_ROWS ? clear_row(g, table->letter) : ERR_AGAIN;

		if (e && e != ERR_NOENT)
			return e;
		if (e)
			g->cleared = (struct cleared){.tables = g->cleared.tables + 1};
	}
	g->is_empty = !g->holder;
	if (g->holder) /* it is going to write rows */
		g->cleared = (struct cleared){.tables = 0};
	return ERR_OK;
}

enum err generations_swap(struct generations *g)
{
	struct kv *kv = g->live.below;
	const enum err e = g->is_swapped ? kv_del(kv, BYTES_OF(swapped_key))
					 : kv_put(kv, BYTES_OF(swapped_key), bytes_text(""));

	if (e)
		return e;
	g->is_swapped = !g->is_swapped;
	g->is_empty = false;
	g->cleared = (struct cleared){.tables = 0};
	assign_tables(g);
	return ERR_OK;
}
