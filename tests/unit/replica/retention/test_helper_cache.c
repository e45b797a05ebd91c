// SPDX-License-Identifier: MIT
/* test_helper_cache.c - a helper stays within its limits, and holds what it has acknowledged */
#include "pair.h"
#include "replica/node_impl.h"
#include "replica/transfer/mapping.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)
#define SECOND UINT64_C(1000000)
#define LIMIT (UINT64_C(2) << 20)
#define FILE_BYTES (8 * PAIR_CHUNK)
#define OVERFLOW (2 * LIMIT / FILE_BYTES) /* files */

struct team { /* the pair's A writes, and its B may become a keeper */
	struct pair pair;
	struct side *helper, *writer;
	uint32_t files;
};

static uint64_t stored_bytes(struct side *s)
{
	uint64_t sum = 0, addr;
	uint32_t stored;
	uint8_t kind;

	for (struct hash name = {{0}}; !mapping_next_piece(s->kv, &name, &addr, &kind, &stored);)
		sum += stored;
	return sum;
}

static void rest(struct team *t)
{
	for (int k = 0; k < 6; k++) {
		struct event ev = {.kind = EV_POLICY, .policy.cache.size = LIMIT};

		ev.policy.cache.usage.stored = stored_bytes(t->helper);
		OK(pair_step(t->helper, &ev));
		pair_run(&t->pair);
		pair_wait(&t->pair, SECOND / 2);
		pair_run(&t->pair);
	}
	assert_true(stored_bytes(t->helper) <= LIMIT);
}

static void team_init(struct team *t)
{
	*t = (struct team){.files = 0};
	pair_init(&t->pair, ROLE_WRITER);
	t->writer = &t->pair.a;
	t->helper = pair_add(&t->pair, "helper");
	pair_let_in(&t->pair.a, t->helper, ROLE_HELPER);
	rest(t);
}

/* Write a file, and return one of its blocks. */
static struct hash put(struct team *t)
{
	static uint8_t data[FILE_BYTES];
	const char name[] = {(char)('a' + t->files / 26), (char)('a' + t->files % 26), 0};

	t->files++;
	for (size_t at = 0; at < sizeof(data); at += 4)
		bytes_put_u32(data + at, t->files << 20 | (uint32_t)at);
	(void)pair_put(t->writer, name, BYTES_OF(data));
	rest(t);
	return t->writer->pieces[t->writer->pieces_count - 1].name;
}

static void overflow(struct team *t)
{
	for (uint32_t k = 0; k < OVERFLOW; k++)
		(void)put(t);
}

static bool has(const struct team *t, struct hash block)
{
	return !mapping_has(t->helper->kv, &block);
}

enum answer { ACKNOWLEDGED, MISSING, FULL };

static enum answer ask(struct team *t, struct hash block)
{
	struct pair *p = &t->pair;
	struct wire_message m;

	OK(pair_step(t->helper,
		     &(struct event){.kind = EV_OFFER,
				     .peer = p->session,
				     .names = {.at = block.b, .count = 1, .number = 2}}));
	OK(wire_decode((struct bytes){p->queue[0].at, p->queue[0].len}, &m));
	assert_true(m.type == WIRE_FULL || m.type == WIRE_LACK);
	rest(t);
	return m.type == WIRE_FULL ? FULL : m.names.count ? MISSING : ACKNOWLEDGED;
}

/* B fetches everything and tells the helper. */
static void keeper_catches_up(struct team *t)
{
	struct pair *p = &t->pair;

	pair_meet(&p->a, &p->b);
	OK(pair_step(&p->b,
		     &(struct event){.kind = EV_KEEP, .hold = {.inode = INODE_ROOT, .yes = true}}));
	rest(t);
	pair_meet(&p->a, t->helper);
	rest(t);
	pair_meet(&p->b, t->helper);
	rest(t);
	pair_meet(&p->a, t->helper);
	rest(t);
}

static void test_new_blocks_replace_old_ones(void **state)
{
	struct team t;

	(void)state;
	team_init(&t);
	const struct hash first = put(&t);

	overflow(&t);
	assert_true(!has(&t, first) && has(&t, put(&t)));

	/* A new session lists all blocks again, which must not displace the stored ones. */
	const uint32_t freed = t.helper->did[ACT_FREE];

	pair_meet(&t.pair.a, t.helper);
	rest(&t);
	assert_int_equal(t.helper->did[ACT_FREE], freed);
	pair_fini(&t.pair);
}

static void test_acknowledged_blocks_stay_until_a_keeper_has_them(void **state)
{
	(void)state;
	for (int restarts = 0; restarts < 2; restarts++) {
		struct team t;

		team_init(&t);
		keeper_catches_up(&t); /* an earlier promise does not count */
		const struct hash block = put(&t);

		assert_int_equal(ask(&t, block), ACKNOWLEDGED);
		if (restarts) {
			pair_unlink(&t.pair);
			pair_stop(t.helper);
			pair_start(t.helper);
			pair_link(&t.pair);
		}
		overflow(&t);
		assert_true(has(&t, block));
		keeper_catches_up(&t);
		overflow(&t);
		assert_false(has(&t, block));
		pair_fini(&t.pair);
	}
}

static void test_a_full_helper_says_so(void **state)
{
	enum answer answer = ACKNOWLEDGED;
	struct hash block;
	struct team t;

	(void)state;
	team_init(&t);
	for (uint32_t k = 0; answer != FULL; k++) {
		assert_true(t.files < OVERFLOW);
		if (k == t.pair.a.pieces_count)
			(void)put(&t);
		block = t.pair.a.pieces[k].name;
		answer = ask(&t, block);
	}
	assert_int_equal(t.helper->did[ACT_FREE], 0);
	keeper_catches_up(&t);
	assert_int_not_equal(ask(&t, block), FULL);
	assert_int_equal(ask(&t, block), ACKNOWLEDGED);
	pair_fini(&t.pair);
}

static uint32_t blocks_of_b(const struct team *t)
{
	uint32_t count = 0;

	for (uint32_t k = 0; k < t->pair.b.pieces_count; k++)
		count += has(t, t->pair.b.pieces[k].name);
	return count;
}

/* The keeper fills the helper, and is never online together with A. */
static void test_room_is_made_while_the_keeper_is_there(void **state)
{
	struct hash blocks[5];
	struct team t;

	(void)state;
	team_init(&t);
	keeper_catches_up(&t);
	pair_meet(&t.pair.b, t.helper);
	t.writer = &t.pair.b;
	overflow(&t);
	const uint32_t before = blocks_of_b(&t);
	enum answer answer = MISSING;

	pair_unlink(&t.pair);
	t.writer = &t.pair.a;
	for (size_t k = 0; k < ARRAY_LEN(blocks); k++)
		blocks[k] = put(&t);
	pair_meet(&t.pair.a, t.helper);
	for (uint32_t k = 0; k < t.pair.a.pieces_count; k++) {
		rest(&t);
		answer = ask(&t, t.pair.a.pieces[k].name);
	}
	assert_int_equal(answer, FULL);
	assert_int_equal(blocks_of_b(&t), before); /* it may have the last copies */
	pair_meet(&t.pair.b, t.helper);
	rest(&t);
	rest(&t);
	pair_meet(&t.pair.a, t.helper);
	rest(&t);
	for (uint32_t k = 0; k < t.pair.a.pieces_count; k++)
		assert_int_not_equal(ask(&t, t.pair.a.pieces[k].name), FULL);
	for (size_t k = 0; k < ARRAY_LEN(blocks); k++)
		assert_int_equal(ask(&t, blocks[k]), ACKNOWLEDGED);
	pair_fini(&t.pair);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_new_blocks_replace_old_ones),
		cmocka_unit_test(test_acknowledged_blocks_stay_until_a_keeper_has_them),
		cmocka_unit_test(test_a_full_helper_says_so),
		cmocka_unit_test(test_room_is_made_while_the_keeper_is_there),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
