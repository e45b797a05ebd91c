// SPDX-License-Identifier: MIT
/*
 * rows_cache.c - what the kv has said of the view's rows, kept for the next question
 *
 * Part of rows.h.  The rules ask for the same few rows again and again, as does the next record:
 * for one by its key, or for all of a family, which are the links of an inode, or what stands at a
 * name.  A family has one row or none as a rule, and is kept like a single one; so is whether there
 * are any rows of a kind of 'V', most of which a tree without conflicts has not.
 *
 * I1  what is kept is what the kv would say: nobody else writes rows of the view while there is one
 */
#include "base/hash.h"
#include "replica/tree/rows.h"
#include <stdlib.h>

#define SLOTS 512

enum holds { NO_ROW, ONE_ROW, ASK_KV };
struct row_cached {
	uint8_t *b; /* key, value */
	uint32_t about; /* so much of the key names the row or family; 0: the slot is free */
	uint32_t key_len, value_len, room;
	enum holds holds;
};

bool rows_cache_new(struct view *v)
{
	v->rows = calloc(SLOTS, sizeof(v->rows[0]));
	memset(v->kinds, -1, sizeof(v->kinds));
	v->changes = v->links_epoch = 1;
	return v->rows != NULL;
}

void rows_cache_clear(struct view *v)
{
	for (size_t k = 0; k < SLOTS; k++)
		v->rows[k].about = 0;
	memset(v->kinds, -1, sizeof(v->kinds));
	v->changes++;
	v->links_epoch++;
}

void rows_cache_free(struct view *v)
{
	for (size_t k = 0; v->rows && k < SLOTS; k++)
		free(v->rows[k].b);
	free(v->rows);
}

/* ---- slots ---- */

/* The beginning of key that its family shares; empty: it has none, or is too short to tell. */
static struct bytes family_of(struct bytes key)
{
	const size_t owner = 1 + INODE_ID_LEN;
	const uint8_t *end = NULL;

	if (key.len >= owner && key.at[0] == TABLE_LINK)
		return (struct bytes){key.at, owner};
	if (key.len > owner && (key.at[0] == TABLE_PLACE || key.at[0] == TABLE_CHILD))
		end = memchr(key.at + owner, 0, key.len - owner);
	return (struct bytes){key.at, end ? (size_t)(end + 1 - key.at) : 0};
}

static struct row_cached *slot_of(struct view *v, struct bytes about)
{
	return &v->rows[hash_xxh(about, 0) % SLOTS];
}

static bool is_about(const struct row_cached *c, struct bytes about)
{
	return bytes_equal((struct bytes){c->b, c->about}, about);
}

static struct bytes key_in(const struct row_cached *c)
{
	return (struct bytes){c->b, c->key_len};
}

static struct bytes value_in(const struct row_cached *c)
{
	return (struct bytes){c->b + c->key_len, c->value_len};
}

/* The kv has that value for key, or none if value is NULL.  Without memory nothing is kept. */
static void note(struct row_cached *c, size_t about, struct bytes key, const struct bytes *value)
{
	const size_t value_len = value ? value->len : 0, len = key.len + value_len;

	c->about = 0;
	c->holds = ASK_KV;
	if (value_len > ROW_CACHED_MAX)
		return;
	if (len > c->room) { /* a little more, as the next row of this slot is about as long */
		const size_t room = (len / 64 + 1) * 64;
		uint8_t *p = malloc(room);
		if (!p)
			return;
		free(c->b);
		c->b = p;
		c->room = (uint32_t)room;
	}
	memcpy(c->b, key.at, key.len);
	if (value_len)
		memcpy(c->b + key.len, value->at, value_len);
	c->about = (uint32_t)about;
	c->key_len = (uint32_t)key.len;
	c->value_len = (uint32_t)value_len;
	c->holds = value ? ONE_ROW : NO_ROW;
}

/* ---- questions ---- */

static bool is_found(struct view *v, enum err e)
{
	if (e && e != ERR_NOENT)
		rows_fail(v, e);
	return !e;
}

/* Whether the kv is known to have no row of the kind that key is of. */
static bool kind_absent(struct view *v, struct bytes key)
{
	struct bytes at, value;

	/* Listed rows and marks go from the top, by thousands: each look would pass all that went.
	 */
	if (key.at[0] != TABLE_VIEW || key.at[1] == ROW_LISTED || key.at[1] == ROW_MARK)
		return false;
	int8_t *any = &v->kinds[key.at[1]];
	if (*any >= 0)
		return !*any;
	const bool is =
		is_found(v, kv_next_in(v->kv, (struct bytes){key.at, 2}, 2, false, &at, &value));
	if (!v->bad)
		*any = is ? 1 : 0;
	return !is;
}

/* What is known of a family, if need be from now on. */
static const struct row_cached *look_at(struct view *v, struct bytes family)
{
	struct row_cached *c = slot_of(v, family);
	struct bytes key, value;
	bool last = false;

	if (is_about(c, family))
		return c;
	const struct kv_from first = {family, false, family.len, &last};
	const bool any = is_found(v, kv_next_from(v->kv, &first, &key, &value));
	note(c, family.len, any ? key : family, any ? &value : NULL);
	if (c->holds == ONE_ROW && !last &&
	    is_found(v, kv_next_in(v->kv, key_in(c), family.len, true, &key, &value)))
		c->holds = ASK_KV;
	if (v->bad) {
		c->about = 0;
		c->holds = NO_ROW;
	}
	return c;
}

static bool member(struct view *v, const struct row_cached *c, struct bytes key, struct bytes *ret)
{
	if (c->holds == ASK_KV)
		return is_found(v, kv_get(v->kv, key, ret));
	if (c->holds == NO_ROW || !bytes_equal(key_in(c), key))
		return false;
	*ret = value_in(c);
	return true;
}

bool rows_stored(struct view *v, struct bytes key, struct bytes *ret)
{
	const struct bytes family = family_of(key);

	if (family.len)
		return member(v, look_at(v, family), key, ret);
	if (kind_absent(v, key))
		return false;
	struct row_cached *c = slot_of(v, key);
	if (is_about(c, key)) {
		*ret = value_in(c);
		return c->holds == ONE_ROW;
	}
	const bool is = is_found(v, kv_get(v->kv, key, ret));
	if (!v->bad)
		note(c, key.len, key, is ? ret : NULL);
	return is;
}

bool rows_stored_next(struct view *v, const struct kv_from *from, struct bytes *key,
		      struct bytes *value)
{
	const struct bytes family = family_of((struct bytes){from->key.at, from->within});
	const struct row_cached *c =
		family.len && family.len == from->within ? look_at(v, family) : NULL;

	if (!c || c->holds == ASK_KV)
		return !kind_absent(v, from->key) &&
		       is_found(v, kv_next_from(v->kv, from, key, value));
	const int order = c->holds == ONE_ROW ? bytes_compare(key_in(c), from->key) : -1;
	if (order < 0 || (order == 0 && from->beyond))
		return false;
	*key = key_in(c);
	*value = value_in(c);
	if (from->last)
		*from->last = true;
	return true;
}

/* ---- changes ---- */

static void note_member(struct view *v, struct bytes family, struct bytes key,
			const struct bytes *value)
{
	struct row_cached *c = slot_of(v, family);

	if (!is_about(c, family))
		return;
	if (c->holds == NO_ROW || (c->holds == ONE_ROW && bytes_equal(key_in(c), key)))
		note(c, family.len, key, value);
	else
		c->about = 0;
}

void rows_store(struct view *v, struct bytes key, const struct bytes *value)
{
	const struct bytes family = family_of(key);

	rows_fail(v, value ? kv_put(v->kv, key, *value) : kv_del(v->kv, key));
	if (family.len)
		note_member(v, family, key, value);
	else
		note(slot_of(v, key), key.len, key, value);
	if (key.at[0] == TABLE_VIEW)
		v->kinds[key.at[1]] = value ? 1 : -1;
}

static void check_slot(struct view *v, const struct row_cached *c)
{
	const struct bytes family = family_of(key_in(c));
	struct bytes key = key_in(c), value;
	enum err e = family.len ? kv_next_in(v->kv, family, family.len, false, &key, &value)
				: kv_get(v->kv, key, &value);

	assert(e == (c->holds == ONE_ROW ? ERR_OK : ERR_NOENT));
	assert(e || (bytes_equal(key_in(c), key) && bytes_equal(value_in(c), value)));
	assert(!family.len ||
	       kv_next_in(v->kv, key_in(c), family.len, true, &key, &value) == ERR_NOENT);
}

void rows_check(struct view *v) /* I1 */
{
	struct bytes key, value;

	for (size_t k = 0; k < SLOTS; k++)
		if (v->rows[k].about && v->rows[k].holds != ASK_KV)
			check_slot(v, &v->rows[k]);
	for (size_t k = 0; k < ARRAY_LEN(v->kinds); k++) {
		const uint8_t kind[2] = {TABLE_VIEW, (uint8_t)k};
		if (v->kinds[k] < 0)
			continue;
		enum err e = kv_next_in(v->kv, BYTES_OF(kind), 2, false, &key, &value);
		assert(v->kinds[k] == !e);
	}
}

void rows_fail(struct view *v, enum err e)
{
	if (v->bad == ERR_OK)
		v->bad = e;
}

void rows_wr(struct view *v, const struct wr *w)
{
	if (w->bad)
		rows_fail(v, fail(ERR_NOMEM));
}
