// SPDX-License-Identifier: MIT
/*
 * test_rows.c - the rows of the view against a plain table
 *
 * Whatever is put, taken out, stored and dropped in whatever order: reading shows the rows with the
 * changes of the record in hand, or, while `old` is set, without them.
 */
#include "base/rng.h"
#include "replica/tree/rows.h"
#include "viewfix.h"

#define SINGLES 96
#define KEYS (SINGLES + 18) /* as many as key_of() has */
#define STEPS 30000

struct plain { /* lengths of values by the number of their key, in the order of keys; -1: no row */
	int32_t at[KEYS];
};

/* Families of three: the links of two inodes, and two names in either table of places. */
static struct rkey member_of(uint32_t n)
{
	const uint32_t family = n / 3;
	struct rkey k = rows_key(family < 2 ? TABLE_LINK : family < 4 ? TABLE_PLACE : TABLE_CHILD);

	memset(k.b + k.len, 'a' + (family == 1), INODE_ID_LEN);
	k.len += INODE_ID_LEN;
	if (family >= 2) {
		for (uint32_t letters = 0; letters <= family % 2; letters++)
			k.b[k.len++] = 'n';
		k.b[k.len++] = 0;
	}
	if (n % 3)
		k.b[k.len++] = (uint8_t)(n % 3 - 1);
	return k;
}

/* Rows of two tables and of two kinds of 'V', with up to two letters behind; some of which begin
 * others.  Then the families. */
static struct rkey key_of(uint32_t n)
{
	if (n >= SINGLES)
		return member_of(n - SINGLES);
	const uint32_t kind = n / 24, more = n % 24;
	struct rkey k = kind < 2    ? rows_key(kind ? TABLE_XATTR : TABLE_PLACE)
			: kind == 2 ? rows_key_view(ROW_CONTESTED)
				    : rows_key_view(ROW_COPY);

	if (kind < 2)
		k.b[k.len++] = 'x';
	if (more)
		k.b[k.len++] = (uint8_t)('a' + (more - 1) / 5);
	if (more && (more - 1) % 5)
		k.b[k.len++] = (uint8_t)('a' + (more - 1) % 5);
	return k;
}

static int number_compare(const void *a, const void *b)
{
	const struct rkey x = key_of(*(const uint32_t *)a), y = key_of(*(const uint32_t *)b);

	return bytes_compare(rows_key_bytes(&x), rows_key_bytes(&y));
}

static struct bytes value_of(uint32_t n, int32_t len)
{
	static uint8_t text[ROW_CACHED_MAX + 2];

	memset(text, (int)(n * 7 + (uint32_t)len), sizeof(text));
	return (struct bytes){text, (size_t)len};
}

/* What stands at the place-th key, or behind it, within a prefix: its place; KEYS: nothing. */
static uint32_t expected(const struct plain *t, const uint32_t *order, uint32_t place,
			 size_t within, bool beyond)
{
	const struct rkey from = key_of(order[place]);

	for (uint32_t k = place + beyond; k < KEYS; k++) {
		const struct rkey key = key_of(order[k]);
		if (!bytes_prefix(rows_key_bytes(&key), (struct bytes){from.b, within}))
			return KEYS;
		if (t->at[k] >= 0)
			return k;
	}
	return KEYS;
}

static void ask(struct view *v, const struct plain *t, const uint32_t *order, struct rng *r)
{
	const uint32_t place = (uint32_t)rng_below(r, KEYS);
	const struct rkey k = key_of(order[place]);
	const size_t within = 2 + rng_below(r, k.len - 1);
	const bool beyond = rng_below(r, 2);
	auto_wr value = {0};
	struct rkey found;

	assert_int_equal(rows_get(v, &k, &value), t->at[place] >= 0);
	assert_int_equal(rows_has(v, &k), t->at[place] >= 0);
	if (t->at[place] >= 0)
		assert_true(bytes_equal(wr_view(&value), value_of(place, t->at[place])));
	const uint32_t next = expected(t, order, place, within, beyond);
	assert_int_equal(rows_next(v, &k, within, beyond, &found, &value), next < KEYS);
	if (next < KEYS) {
		const struct rkey want = key_of(order[next]);
		assert_true(bytes_equal(rows_key_bytes(&found), rows_key_bytes(&want)));
		assert_true(bytes_equal(wr_view(&value), value_of(next, t->at[next])));
	}
	assert_int_equal(rows_any(v, &k), expected(t, order, place, k.len, false) < KEYS);
	struct walk w = {.prefix = k};
	uint32_t at = expected(t, order, place, k.len, false);
	for (; rows_each(v, &w, &value); at = expected(t, order, at, k.len, true)) {
		const struct rkey want = key_of(order[at]);
		assert_true(bytes_equal(rows_key_bytes(&w.at), rows_key_bytes(&want)));
		assert_int_equal(value.len, t->at[at]);
	}
	assert_int_equal(at, KEYS);
}

static void test_rows_are_a_table(void **state)
{
	static const int32_t lens[] = {0, 1, 5, 40, ROW_CACHED_MAX, ROW_CACHED_MAX + 1};
	struct fix *f = fix_new();
	struct plain stored, now;
	uint32_t order[KEYS];
	struct rng r;

	(void)state;
	rng_init_number(&r, 1);
	for (uint32_t k = 0; k < KEYS; k++)
		order[k] = k;
	qsort(order, KEYS, sizeof(order[0]), number_compare);
	memset(&stored, -1, sizeof(stored));
	now = stored;
	for (uint32_t step = 0; step < STEPS; step++) {
		const uint32_t place = (uint32_t)rng_below(&r, KEYS);
		const struct rkey k = key_of(order[place]);
		const uint64_t before = f->v->changes;
		const int32_t len = lens[rng_below(&r, ARRAY_LEN(lens))];

		switch (rng_below(&r, 12)) {
		case 0:
			rows_flush(f->v);
			stored = now;
			break;
		case 1:
			rows_drop(f->v);
			now = stored;
			break;
		case 2:
		case 3:
		case 4:
			now.at[place] = len;
			rows_put(f->v, &k, value_of(place, len));
			break;
		case 5:
		case 6:
			now.at[place] = -1;
			rows_del(f->v, &k);
			break;
		default:
			f->v->old = rng_below(&r, 3) == 0;
			ask(f->v, f->v->old ? &stored : &now, order, &r);
			f->v->old = false;
		}
		assert_true(f->v->changes >= before && before > 0);
		assert_true(f->v->ws_count || f->v->ws_bytes.len == 0); /* it does not pile up */
		assert_int_equal(f->v->bad, ERR_OK);
		if (step % 64 == 0)
			rows_check(f->v);
	}
	rows_flush(f->v);
	rows_check(f->v);
	view_free(f->v); /* these rows are no tree */
	kv_free_map(f->kv);
	free(f);
}

/* Who keeps what it worked out sees by `changes` that rows have changed, by a record or a reset. */
static void test_changes_are_counted(void **state)
{
	struct fix *f = fix_new();
	const struct rkey k = rows_key_view(ROW_STRAY);
	uint64_t before = f->v->changes;

	(void)state;
	rows_put(f->v, &k, bytes_text(""));
	rows_drop(f->v);
	assert_int_equal(f->v->changes, before);
	rows_put(f->v, &k, bytes_text(""));
	rows_flush(f->v);
	assert_true(f->v->changes > before);
	before = f->v->changes;
	rows_cache_clear(f->v);
	assert_true(f->v->changes > before);
	fix_free(f);
}

/* No row is larger than the store takes, and no key longer than those that are made here. */
static void test_rows_have_limits(void **state)
{
	struct fix *f = fix_new();
	const struct rkey k = rows_key_view(ROW_STRAY);
	struct rkey at = rows_key(TABLE_HISTORY), found;
	uint8_t *text = calloc(1, KV_VALUE_MAX + 1), key[sizeof(k.b) + 1] = {TABLE_HISTORY};

	(void)state;
	assert_non_null(text);
	rows_put(f->v, &k, (struct bytes){text, KV_VALUE_MAX});
	assert_int_equal(f->v->bad, ERR_OK);
	rows_put(f->v, &k, (struct bytes){text, KV_VALUE_MAX + 1});
	assert_int_equal(f->v->bad, ERR_FULL);
	rows_drop(f->v);
	f->v->bad = ERR_OK;
	for (size_t len = sizeof(key) - 1; len <= sizeof(key); len++) {
		assert_int_equal(kv_put(f->kv, (struct bytes){key, len}, bytes_text("")), ERR_OK);
		assert_int_equal(rows_next(f->v, &at, 1, false, &found, NULL), len < sizeof(key));
		assert_int_equal(kv_del(f->kv, (struct bytes){key, len}), ERR_OK);
	}
	free(text);
	fix_free(f);
}

/* A vector is found again by its key, however many there are; none and an empty one have no row. */
static void test_vectors(void **state)
{
	static const uint8_t none[VEC_KEY_LEN];
	static uint8_t keys[4 * VECTORS_CACHED][VEC_KEY_LEN];
	struct fix *f = fix_new();
	struct vector *empty = vector_new(NULL, 0);
	struct rng r;

	(void)state;
	rows_vector_key(f->v, NULL, keys[0]);
	assert_memory_equal(keys[0], none, sizeof(none));
	memset(keys[0], 1, sizeof(none));
	rows_vector_key(f->v, empty, keys[0]);
	assert_memory_equal(keys[0], none, sizeof(none));
	assert_null(rows_vector(f->v, none));
	vector_unref(empty);
	for (size_t k = 0; k < ARRAY_LEN(keys); k++) {
		struct vector *vec = vector_new(&(struct where){7, k + 1}, 1);
		rows_vector_key(f->v, vec, keys[k]);
		vector_unref(vec);
	}
	rows_flush(f->v);
	rng_init_number(&r, 1);
	for (int n = 0; n < 2000; n++) {
		const size_t k = rng_below(&r, ARRAY_LEN(keys));
		assert_int_equal(vector_get(rows_vector(f->v, keys[k]), 7), k + 1);
	}
	keys[0][0] ^= 1;
	assert_null(rows_vector(f->v, keys[0]));
	assert_int_equal(f->v->bad, ERR_DAMAGED); /* every key that is written down has its row */
	fix_free(f);
}

/* What is to be told of is told once; another name, directory, inode or kind is another thing. */
static void test_told_once(void **state)
{
	struct fix *f = fix_new();
	const struct inode_id a = {1, 1}, b = {1, 2};
	auto_spots spots = {0};

	(void)state;
	f->v->news_count = 0;
	for (int twice = 0; twice < 2; twice++) {
		rows_spot_add(f->v, &spots, a, bytes_text("x"));
		rows_spot_add(f->v, &spots, a, bytes_text("y"));
		rows_spot_add(f->v, &spots, b, bytes_text("x"));
		rows_news(f->v, CHANGE_ATTR, a);
		rows_news(f->v, CHANGE_DATA, a);
		rows_news(f->v, CHANGE_ATTR, b);
	}
	assert_int_equal(spots.count, 3);
	assert_int_equal(f->v->news_count, 3);
	fix_free(f);
}

/* A key tells directory and name, if there can be such a name. */
static void test_keys_of_places(void **state)
{
	uint8_t name[NAME_BYTES_MAX + 1];

	(void)state;
	memset(name, 'n', sizeof(name));
	for (size_t len = 0; len <= sizeof(name); len++) {
		struct rkey k = rows_key(TABLE_PLACE);
		struct inode_id dir;
		struct bytes got;
		struct rd r;

		rows_key_inode(&k, (struct inode_id){3, 4});
		rows_key_text(&k, (struct bytes){name, len});
		rows_key_u64(&k, 5);
		assert_int_equal(rows_key_place(&k, 1, &dir, &got, &r), len <= NAME_BYTES_MAX);
		if (len > NAME_BYTES_MAX)
			break;
		assert_true(inode_equal(dir, (struct inode_id){3, 4}));
		assert_true(bytes_equal(got, (struct bytes){name, len}));
		assert_int_equal(rd_be64(&r), 5);
		k.len = 1 + 16 + len; /* cut before the end of the name */
		assert_false(rows_key_place(&k, 1, &dir, &got, &r));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_rows_are_a_table), cmocka_unit_test(test_changes_are_counted),
		cmocka_unit_test(test_rows_have_limits), cmocka_unit_test(test_vectors),
		cmocka_unit_test(test_told_once),        cmocka_unit_test(test_keys_of_places),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
