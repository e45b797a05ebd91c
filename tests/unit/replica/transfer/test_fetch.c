// SPDX-License-Identifier: MIT
/* test_fetch.c - pieces are asked of one peer after another, and everybody who waits is told once
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#undef fail

#include "replica/transfer/fetch.h"
#include "replica/transfer/outlook.h"

#define TOLD_MAX 64

struct world {
	struct fetch *f;
	struct rng rng;
	struct actions acts;
	struct step s;
	struct {
		struct waiter w;
		enum err err;
	} told[TOLD_MAX];
	uint32_t told_count;
};

static void on_settled(void *arg, struct step *s, struct waiter w, const struct hash *name,
		       enum err err)
{
	struct world *o = arg;

	(void)s;
	(void)name;
	assert_true(o->told_count < TOLD_MAX);
	o->told[o->told_count].w = w;
	o->told[o->told_count++].err = err;
}

static void world_init(struct world *o)
{
	const struct fetch_hooks hooks = {o, on_settled};

	memset(o, 0, sizeof(*o));
	o->f = fetch_new(&hooks);
	o->s = (struct step){.rng = &o->rng, .acts = &o->acts, .now = 1};
	assert_non_null(o->f);
}

static void world_fini(struct world *o)
{
	fetch_free(o->f);
	actions_fini(&o->acts);
}

static void up(struct world *o, uint64_t peer)
{
	const struct source s = source_of(peer, RATELIMIT_LAN, false, o->s.now);

	fetch_up(o->f, &s);
}

static struct missing piece(uint8_t number, uint32_t stored)
{
	struct missing m = {.kind = SEAL_CHUNK, .stored = stored};

	memset(m.name.b, number, sizeof(m.name.b));
	return m;
}

static void want(struct world *o, uint8_t number, bool demand, uint64_t tag)
{
	struct missing m = piece(number, 100000);
	struct waiter w = {tag ? WAITER_READ : WAITER_NONE, tag};

	assert_int_equal(fetch_want(o->f, &m, demand ? FETCH_DEMAND : FETCH_AHEAD, w), ERR_OK);
}

/* Pump, and count the names asked of a peer (0: of anybody), in the order they were asked. */
static uint32_t pump(struct world *o, uint64_t peer, uint8_t *first)
{
	uint32_t count = 0;

	actions_reset(&o->acts);
	assert_int_equal(fetch_pump(o->f, &o->s), ERR_OK);
	for (uint32_t k = 0; k < o->acts.count; k++) {
		struct wire_message m;
		const struct action *a = &o->acts.at[k];
		assert_int_equal(a->kind, ACT_SEND);
		assert_int_equal(wire_decode((struct bytes){a->send.message, a->send.len}, &m), 0);
		assert_true(m.type == WIRE_WANT || m.type == WIRE_NEED);
		if (peer && a->send.peer != peer)
			continue;
		if (!count && first)
			*first = m.names.at[0];
		count += m.names.count;
	}
	return count;
}

static void read_ahead(struct world *o, uint64_t reader, uint8_t from, uint8_t to)
{
	for (uint8_t k = from; k < to; k++) {
		const struct missing m = piece(k, SOURCE_WINDOW_MIN / 6 + 1);

		assert_int_equal(
			fetch_want(o->f, &m, FETCH_AHEAD, (struct waiter){WAITER_AHEAD, reader}),
			ERR_OK);
	}
}

static void test_fetch_readers_take_turns(void **state)
{
	struct world o;
	uint8_t kind;

	(void)state;
	world_init(&o);
	up(&o, 5);
	read_ahead(&o, 1, 0, 50);
	read_ahead(&o, 2, 50, 100);
	assert_int_equal(pump(&o, 5, NULL), 6);
	for (uint8_t k = 0; k < 100; k++) {
		const struct missing m = piece(k, 0);

		assert_int_equal(fetch_expects(o.f, 5, &m.name, &kind),
				 k < 4 || k == 50 || k == 51);
	}
	read_ahead(&o, 2, 10, 11);
	want(&o, 11, false, 0);
	fetch_cancel_ahead(o.f, 1); /* four were requested, and others want two */
	assert_int_equal(fetch_count(o.f), 50 + 4 + 2);
	world_fini(&o);
}

/* However many wait, a piece is asked for once; when it comes each is told once. */
static void test_fetch_asks_once(void **state)
{
	struct world o;
	struct missing m = piece(1, 0);
	uint8_t kind;

	(void)state;
	world_init(&o);
	up(&o, 5);
	for (uint64_t tag = 1; tag <= 3; tag++)
		want(&o, 1, true, tag);
	want(&o, 1, true, 3);
	assert_int_equal(pump(&o, 5, NULL), 1);
	assert_int_equal(pump(&o, 0, NULL), 0);
	assert_true(fetch_expects(o.f, 5, &m.name, &kind));
	assert_false(fetch_expects(o.f, 6, &m.name, &kind));
	(void)fetch_arrived(o.f, &o.s, 5, &m.name);
	assert_int_equal(o.told_count, 3);
	assert_int_equal(o.told[2].err, ERR_OK);
	assert_int_equal(fetch_count(o.f), 0);
	assert_false(fetch_expects(o.f, 5, &m.name, &kind));
	world_fini(&o);
}

/* NO leads to the next peer; when nobody is left those who wait are told so. */
static void test_fetch_goes_round(void **state)
{
	struct world o;
	struct missing m = piece(1, 0);

	(void)state;
	world_init(&o);
	up(&o, 5);
	up(&o, 6);
	want(&o, 1, true, 9);
	uint64_t first = pump(&o, 5, NULL) ? 5 : 6, second = 11 - first;
	fetch_no(o.f, &o.s, first, &m.name);
	assert_int_equal(o.told_count, 0);
	assert_int_equal(pump(&o, second, NULL), 1);
	fetch_no(o.f, &o.s, first, &m.name); /* not asked now: says nothing new */
	assert_int_equal(o.told_count, 0);
	fetch_no(o.f, &o.s, second, &m.name);
	assert_int_equal(o.told_count, 1);
	assert_int_equal(o.told[0].err, ERR_UNREACHABLE);
	assert_int_equal(o.told[0].w.id, 9);
	world_fini(&o);
}

/* A line so slow that its queue takes longer than silence may: what is fetched ahead stays asked.
 */
static void test_fetch_waits_for_the_slow(void **state)
{
	const struct missing first = piece(1, 1), second = piece(2, 1);
	struct world o;
	uint8_t kind;

	(void)state;
	world_init(&o);
	up(&o, 5);
	want(&o, 1, false, 0);
	want(&o, 2, false, 0);
	assert_int_equal(pump(&o, 5, NULL), 2);
	o.s.now += FETCH_ASK_USEC - 1;
	(void)fetch_arrived(o.f, &o.s, 5, &first.name);
	o.s.now++;
	assert_int_equal(pump(&o, 0, NULL), 0);
	assert_true(fetch_expects(o.f, 5, &second.name, &kind));
	o.s.now += FETCH_ASK_USEC;
	assert_int_equal(pump(&o, 0, NULL), 0);
	assert_int_equal(fetch_count(o.f), 0);
	world_fini(&o);
}

/* A silent peer is followed by another within a second, a lost one at once. */
static void test_fetch_leaves_the_silent(void **state)
{
	struct world o;

	(void)state;
	world_init(&o);
	up(&o, 5);
	want(&o, 1, true, 9);
	assert_int_equal(pump(&o, 5, NULL), 1);
	assert_in_range(fetch_deadline(o.f), FETCH_LATE_USEC, 1000000);
	up(&o, 6);
	o.s.now = fetch_deadline(o.f);
	assert_int_equal(pump(&o, 6, NULL), 1);
	fetch_down(o.f, 6);
	up(&o, 7);
	assert_int_equal(pump(&o, 7, NULL), 1);
	assert_int_equal(o.told_count, 0);
	world_fini(&o);
}

/* What a reader waits for goes ahead of what is fetched ahead, and debt is bounded. */
static void test_fetch_demand_first_and_bounded(void **state)
{
	struct world o;
	uint8_t first = 0;

	(void)state;
	world_init(&o);
	up(&o, 5);
	for (uint8_t k = 1; k <= 200; k++)
		want(&o, k, false, 0);
	want(&o, 250, true, 1);
	uint32_t asked = pump(&o, 5, &first);
	assert_int_equal(first, 250);
	assert_in_range(asked, SOURCE_WINDOW_MIN / 100000, SOURCE_WINDOW_MIN / 100000 + 2);
	assert_int_equal(pump(&o, 5, NULL), 0);
	struct missing m = piece(1, 0);
	(void)fetch_arrived(o.f, &o.s, 5, &m.name); /* frees its debt */
	assert_true(pump(&o, 5, NULL) >= 1);
	world_fini(&o);
}

/* Who leaves is not told. */
static void test_fetch_leave(void **state)
{
	struct world o;
	struct missing m = piece(1, 0);

	(void)state;
	world_init(&o);
	up(&o, 5);
	want(&o, 1, true, 1);
	want(&o, 1, true, 2);
	assert_int_equal(pump(&o, 5, NULL), 1);
	fetch_leave(o.f, (struct waiter){WAITER_READ, 1});
	(void)fetch_arrived(o.f, &o.s, 5, &m.name);
	assert_int_equal(o.told_count, 1);
	assert_int_equal(o.told[0].w.id, 2);
	world_fini(&o);
}

/* Who sends other bytes is not asked for that piece again, and still is for others. */
static void test_fetch_wrong_bytes(void **state)
{
	struct world o;

	(void)state;
	world_init(&o);
	up(&o, 5);
	want(&o, 1, true, 9);
	assert_int_equal(pump(&o, 5, NULL), 1);
	up(&o, 6);
	assert_false(fetch_wrong(o.f, &o.s, 5, 77));
	assert_false(fetch_wrong(o.f, &o.s, 6, 100000));
	assert_true(fetch_wrong(o.f, &o.s, 5, 100000));
	assert_int_equal(pump(&o, 6, NULL), 1);
	want(&o, 2, true, 10);
	assert_int_equal(pump(&o, 5, NULL), 1);
	assert_true(fetch_wrong(o.f, &o.s, 6, 100000));
	assert_int_equal(o.told_count, 1);
	assert_int_equal(o.told[0].err, ERR_UNREACHABLE);
	world_fini(&o);
}

static void test_fetch_classes_in_order(void **state)
{
	struct world o;
	uint8_t first = 0;

	(void)state;
	world_init(&o);
	up(&o, 5);
	for (uint8_t c = FETCH_CLASSES; c-- > FETCH_AHEAD;) {
		if (c > FETCH_PIN && c != FETCH_KEEP) /* the lanes of a class take turns */
			continue;
		const struct missing m = piece(c, SOURCE_WINDOW_MAX);
		assert_int_equal(fetch_want(o.f, &m, c, (struct waiter){WAITER_NONE, 0}), ERR_OK);
	}
	for (uint8_t c = FETCH_AHEAD; c < FETCH_CLASSES;
	     c = (uint8_t)(c + (c < FETCH_PIN ? 1 : LANES))) {
		const struct missing m = piece(c, 0);
		assert_int_equal(pump(&o, 5, &first), 1);
		assert_int_equal(first, c);
		o.s.now += 1000000;
		assert_int_equal(fetch_arrived(o.f, &o.s, 5, &m.name), c);
	}
	world_fini(&o);
}

static void test_fetch_nearby_first(void **state)
{
	const struct source far = source_of(5, RATELIMIT_WAN, false, 1);
	struct world o;

	(void)state;
	world_init(&o);
	fetch_up(o.f, &far);
	up(&o, 6);
	want(&o, 1, true, 9);
	assert_int_equal(pump(&o, 6, NULL), 1);
	world_fini(&o);
}

/* Let a peer be late with a manifest node that a read waits for, and let the other peer refuse it.
 * Return the length of the range that the first peer is then expected to send after the node. */
static uint64_t range_after_detour(enum fetch_class first_class)
{
	struct missing node = piece(1, 1000);
	struct world o;

	node.kind = SEAL_NODE;
	node.below = (struct span){0, 4096};
	world_init(&o);
	up(&o, 5);
	assert_int_equal(fetch_want(o.f, &node, first_class, (struct waiter){0}), ERR_OK);
	assert_int_equal(pump(&o, 5, NULL), 1);
	up(&o, 6);
	assert_int_equal(fetch_want(o.f, &node, FETCH_DEMAND, (struct waiter){WAITER_READ, 9}), 0);
	o.s.now = fetch_deadline(o.f);
	assert_int_equal(pump(&o, 6, NULL), 1);
	fetch_no(o.f, &o.s, 6, &node.name);
	assert_int_equal(pump(&o, 0, NULL), 0);
	const uint64_t len = fetch_below(o.f, 5, &node.name).len;

	world_fini(&o);
	return len;
}

static void test_fetch_expects_only_the_requested_range(void **state)
{
	(void)state;
	assert_int_equal(range_after_detour(FETCH_AHEAD), 0);
	assert_int_equal(range_after_detour(FETCH_DEMAND), 4096);
}

static bool is_unresponsive(const struct world *o)
{
	return source_is_unresponsive(fetch_source(o->f, 5), o->s.now);
}

static void test_fetch_notes_an_unresponsive_peer(void **state)
{
	const struct missing second = piece(2, 0);
	struct world o;

	(void)state;
	for (int refuses = 0; refuses < 2; refuses++) {
		world_init(&o);
		up(&o, 5);
		o.s.now += FETCH_ASK_USEC;
		assert_false(is_unresponsive(&o)); /* It was not asked. */
		want(&o, 1, false, 0);
		assert_int_equal(pump(&o, 5, NULL), 1);
		o.s.now += SOURCE_UNRESPONSIVE_USEC - 1;
		assert_false(is_unresponsive(&o));
		o.s.now++;
		assert_true(is_unresponsive(&o));
		o.s.now += FETCH_ASK_USEC;
		assert_int_equal(pump(&o, 5, NULL), 0);
		assert_int_equal(fetch_count(o.f), 0);
		assert_true(is_unresponsive(&o)); /* The request was given up. */
		want(&o, 2, false, 0);
		assert_int_equal(pump(&o, 5, NULL), 1);
		assert_true(is_unresponsive(&o));
		if (refuses)
			fetch_no(o.f, &o.s, 5, &second.name);
		else
			(void)fetch_arrived(o.f, &o.s, 5, &second.name);
		assert_false(is_unresponsive(&o));
		world_fini(&o);
	}
}

static void test_fetch_outlook(void **state)
{
	struct world o;

	(void)state;
	world_init(&o);
	up(&o, 5);
	read_ahead(&o, 1, 0, 50);
	assert_int_equal(pump(&o, 5, NULL), 6);
	struct outlook outlook = fetch_outlook(o.f, 5);

	assert_int_equal(outlook.owed_bytes, 6 * (SOURCE_WINDOW_MIN / 6 + 1));
	assert_int_equal(outlook.queued_ahead, 44);
	assert_false(outlook.is_awaited || outlook.is_urgent);

	want(&o, 3, true, 1); /* This block has been requested already. */
	outlook = fetch_outlook(o.f, 5);
	assert_true(outlook.is_awaited && !outlook.is_urgent);

	want(&o, 99, true, 2);
	assert_int_equal(pump(&o, 5, NULL), 1);
	assert_true(fetch_outlook(o.f, 5).is_urgent);

	assert_int_equal(fetch_outlook(o.f, 6).owed_bytes, 0);
	up(&o, 6);
	assert_false(fetch_outlook(o.f, 6).is_awaited);
	world_fini(&o);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_fetch_asks_once),
		cmocka_unit_test(test_fetch_readers_take_turns),
		cmocka_unit_test(test_fetch_goes_round),
		cmocka_unit_test(test_fetch_leaves_the_silent),
		cmocka_unit_test(test_fetch_notes_an_unresponsive_peer),
		cmocka_unit_test(test_fetch_waits_for_the_slow),
		cmocka_unit_test(test_fetch_demand_first_and_bounded),
		cmocka_unit_test(test_fetch_leave),
		cmocka_unit_test(test_fetch_outlook),
		cmocka_unit_test(test_fetch_wrong_bytes),
		cmocka_unit_test(test_fetch_classes_in_order),
		cmocka_unit_test(test_fetch_nearby_first),
		cmocka_unit_test(test_fetch_expects_only_the_requested_range),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
