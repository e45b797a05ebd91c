// SPDX-License-Identifier: MIT
/* test_helper_keeper.c - a helper counts as a keeper only for what a writer has checked and signed
 */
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

struct team { /* the pair's A is the admin */
	struct pair pair;
	struct side *a, *b, *helper;
};

static void rest(struct team *t)
{
	for (int k = 0; k < 20; k++) {
		pair_run(&t->pair);
		pair_wait(&t->pair, SECOND);
	}
	pair_run(&t->pair);
}

static void meet(struct team *t, struct side *x, struct side *y)
{
	pair_meet(x, y);
	rest(t);
}

static enum err declare(struct team *t, struct side *by, bool yes)
{
	struct event ev = {.kind = EV_KEEP_HELPER,
			   .hold = {.helper = t->helper->config.device.pub, .yes = yes}};

	return pair_step(by, &ev);
}

static void team_init(struct team *t, enum role of_b)
{
	pair_init(&t->pair, of_b);
	t->a = &t->pair.a;
	t->b = &t->pair.b;
	t->helper = pair_add(&t->pair, "helper");
	pair_let_in(t->a, t->helper, ROLE_HELPER);
	OK(declare(t, t->a, true));
	meet(t, t->a, t->b);
	meet(t, t->a, t->helper);
}

static struct inode_id put(struct side *s, const char *name, uint32_t chunks)
{
	struct wr content = {0};

	for (uint32_t k = 0; k < chunks * (PAIR_CHUNK / 4); k++)
		wr_u32(&content, k << 8 | (uint8_t)name[0]);
	const struct inode_id file = pair_put(s, name, wr_view(&content));

	wr_fini(&content);
	return file;
}

static bool counts(const struct team *t, struct side *on, struct inode_id file)
{
	return node_holds(on->node, file, &t->helper->config.device.pub) == COPY_PROMISED;
}

static bool has_all_blocks_of(const struct side *s, const struct side *author)
{
	for (uint32_t k = 0; k < author->pieces_count; k++)
		if (mapping_has(s->kv, &author->pieces[k].name))
			return false;
	return true;
}

static void damage(struct side *s, const struct hash *block)
{
	struct event ev = {.kind = EV_DAMAGED, .piece.name = *block};

	OK(mapping_piece(s->kv, block, &ev.piece.addr, &ev.piece.kind, &ev.piece.stored));
	OK(pair_step(s, &ev));
}

static void test_every_chunk_and_node_is_checked(void **state)
{
	struct team t;

	(void)state;
	team_init(&t, ROLE_WRITER);
	(void)put(t.a, "first", 100); /* the two files need more than one request */
	const struct inode_id file = put(t.a, "large", WIRE_NAMES_MAX - 50);
	const struct pair_piece *last = &t.a->pieces[t.a->pieces_count - 1];

	assert_int_equal(last->kind, SEAL_NODE);
	assert_false(counts(&t, t.a, file));
	rest(&t);
	assert_true(counts(&t, t.a, file) && has_all_blocks_of(t.helper, t.a));

	/* B has no block, so it fetches the nodes from the helper and finds the gap. */
	const struct pair_piece *lost[] = {&t.a->pieces[WIRE_NAMES_MAX + 1], last};

	for (size_t k = 0; k < ARRAY_LEN(lost); k++) {
		meet(&t, t.b, t.helper);
		assert_true(counts(&t, t.b, file));
		damage(t.helper, &lost[k]->name);
		if (!mapping_has(t.b->kv, &lost[k]->name))
			damage(t.b, &lost[k]->name);
		rest(&t);
		assert_false(counts(&t, t.b, file));
		assert_true(node_misses(t.b->node, file, &t.helper->config.device.pub));
		meet(&t, t.a, t.helper);
		assert_true(counts(&t, t.a, file) && has_all_blocks_of(t.helper, t.a));
	}
	pair_fini(&t.pair);
}

static void test_a_promise_does_not_outlive_the_store(void **state)
{
	struct team t;

	(void)state;
	team_init(&t, ROLE_WRITER);
	const struct side *image = pair_copy(t.helper);
	const struct inode_id file = put(t.a, "file", 3);

	rest(&t);
	meet(&t, t.a, t.b);
	assert_true(counts(&t, t.b, file));
	pair_unlink(&t.pair);
	pair_put_back(t.helper, image);
	pair_start(t.helper);
	const struct inode_id other = put(t.b, "other", 3);

	meet(&t, t.b, t.helper);
	assert_true(counts(&t, t.b, other) && !counts(&t, t.b, file));
	pair_fini(&t.pair);
}

/* Make the helper publish a promise that a member has signed without any check. */
static void publish_unchecked(struct team *t, struct side *by, bool garbled)
{
	struct map *none = map_new();
	struct ack_promise promise;

	OK(keepers_sign_for(by->node->keepers, &t->helper->config.device.pub, none,
			    &by->config.device, &promise));
	promise.bundles.b[0] ^= garbled;
	stable_promise(t->helper->node->stable, &(struct step){.now = t->pair.now}, &promise);
	vector_unref(promise.through);
	map_free(none);
	rest(t);
}

static void test_only_a_writer_can_sign(void **state)
{
	struct team t;

	(void)state;
	team_init(&t, ROLE_READER);
	assert_int_equal(declare(&t, t.b, false), ERR_REFUSED);
	meet(&t, t.a, t.b);
	const struct inode_id file = put(t.a, "file", 3);

	rest(&t);
	meet(&t, t.b, t.helper);
	assert_false(counts(&t, t.b, file));
	publish_unchecked(&t, t.b, false);
	assert_false(counts(&t, t.b, file));
	publish_unchecked(&t, t.a, true);
	assert_false(counts(&t, t.b, file));
	publish_unchecked(&t, t.a, false);
	assert_true(counts(&t, t.b, file));
	pair_fini(&t.pair);
}

/* A reader that has just become a writer would otherwise wait for the answer for ever. */
static void test_any_member_gets_an_answer(void **state)
{
	static const uint8_t unknown[HASH_LEN] = {1};
	struct wire_message m = {.type = WIRE_KEEP_CHECK,
				 .keep = {.number = 5, .names = BYTES_OF(unknown)}};
	struct wr encoded = {0};
	struct team t;

	(void)state;
	team_init(&t, ROLE_READER);
	meet(&t, t.b, t.helper);
	m.keep.generation = spread_at(t.b->node->spread, 0)->keep.generation;
	wire_encode(&encoded, &m);
	pair_send(t.helper, wr_view(&encoded));
	while (m.type != WIRE_KEEP_STATE) {
		assert_true(pair_run_one(&t.pair) && t.pair.queue_count > 0);
		OK(wire_decode((struct bytes){t.pair.queue[0].at, t.pair.queue[0].len}, &m));
	}
	assert_true(m.keep.number == 5 && m.keep.missing.at[0] == 1);
	wr_fini(&encoded);
	pair_fini(&t.pair);
}

/* A's later promise would otherwise build on B's false one. */
static void test_a_revocation_has_everything_checked_again(void **state)
{
	struct team t;

	(void)state;
	team_init(&t, ROLE_WRITER);
	meet(&t, t.a, t.b);
	const struct inode_id file = put(t.b, "file", 3);

	rest(&t);
	pair_unlink(&t.pair);
	publish_unchecked(&t, t.b, false);
	meet(&t, t.a, t.helper);
	const struct inode_id later = put(t.a, "later", 3);

	rest(&t);
	assert_true(counts(&t, t.a, file) && counts(&t, t.a, later));
	OK(pair_step(t.a, &(struct event){.kind = EV_ADMIT,
					  .member = {.what = MEMBER_REMOVE,
						     .subject = t.b->config.device.pub}}));
	assert_false(counts(&t, t.a, later));
	rest(&t);
	assert_true(!counts(&t, t.a, file) && counts(&t, t.a, later));
	pair_fini(&t.pair);
}

static void test_a_former_keeper_evicts_nothing_that_it_had(void **state)
{
	struct event small = {.kind = EV_POLICY,
			      .policy.cache = {.size = 1, .usage.stored = 1 << 20}};
	struct team t;

	(void)state;
	team_init(&t, ROLE_WRITER);
	const struct inode_id file = put(t.a, "file", 3);

	rest(&t);
	OK(declare(&t, t.a, false));
	assert_false(counts(&t, t.a, file));
	rest(&t);
	OK(pair_step(t.a,
		     &(struct event){.kind = EV_KEEP, .hold = {.inode = INODE_ROOT, .yes = true}}));
	for (int starts = 0; starts < 2; starts++) {
		meet(&t, t.a, t.helper);
		assert_int_equal(keepers_current(t.helper->node->keepers, true), 1);
		OK(pair_step(t.helper, &small));
		rest(&t);
		assert_true(has_all_blocks_of(t.helper, t.a));
		pair_unlink(&t.pair);
		pair_stop(t.helper);
		pair_start(t.helper);
	}
	pair_fini(&t.pair);
}

static void test_the_promise_waits_for_the_bucket(void **state)
{
	struct event policy = {.kind = EV_POLICY, .policy.bucket.is_used = true};
	struct team t;

	(void)state;
	team_init(&t, ROLE_WRITER);
	OK(pair_step(t.helper, &policy));
	const struct inode_id file = put(t.a, "file", 3);

	rest(&t);
	assert_true(has_all_blocks_of(t.helper, t.a));
	assert_false(counts(&t, t.a, file));
	policy.policy.bucket.ticket = node_bucket_ticket(t.helper->node);
	OK(pair_step(t.helper, &policy));
	rest(&t);
	assert_true(counts(&t, t.a, file));
	pair_fini(&t.pair);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_chunk_and_node_is_checked),
		cmocka_unit_test(test_a_promise_does_not_outlive_the_store),
		cmocka_unit_test(test_only_a_writer_can_sign),
		cmocka_unit_test(test_the_promise_waits_for_the_bucket),
		cmocka_unit_test(test_any_member_gets_an_answer),
		cmocka_unit_test(test_a_revocation_has_everything_checked_again),
		cmocka_unit_test(test_a_former_keeper_evicts_nothing_that_it_had),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
