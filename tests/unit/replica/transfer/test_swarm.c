// SPDX-License-Identifier: MIT
/* test_swarm.c - devices fetch from one another over lines of given speeds, in simulated time */
#include "replica/transfer/fetch.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define DEVICES 9
#define PIECE (128u << 10)
#define PIECES_MAX 8192
#define MBIT 125000 /* bytes a second */
#define SECOND 1000000
#define TICK 500 /* usec */
#define FLYING_MAX 65536

struct device {
	struct fetch *f; /* NULL: it has all */
	uint64_t rate, delay, free_at; /* of its uplink; delay: one way */
	bool dead;
	bool has[PIECES_MAX];
	uint32_t count, sent;
	uint64_t done_at;
};
struct flying { /* an answer */
	uint64_t at;
	uint32_t from, to, piece;
	enum wire_type type;
};
struct swarm {
	struct device at[DEVICES];
	uint32_t count, pieces;
	struct flying flying[FLYING_MAX];
	uint32_t flying_count;
	struct rng rng;
	struct actions acts;
	struct step s;
};

static void on_settled(void *arg, struct step *s, struct waiter w, const struct hash *name,
		       enum err err)
{
	(void)arg, (void)s, (void)w, (void)name;
	assert_int_equal(err, ERR_OK);
}

static struct swarm *swarm_new(uint32_t pieces)
{
	struct swarm *w = calloc(1, sizeof(*w));

	w->pieces = pieces;
	rng_init(&w->rng, (const uint8_t[32]){1});
	w->s = (struct step){.rng = &w->rng, .acts = &w->acts, .now = 1};
	return w;
}

static struct device *add(struct swarm *w, uint64_t mbit, uint64_t delay, bool has_all)
{
	struct device *d = &w->at[w->count++];

	d->rate = mbit * MBIT;
	d->delay = delay;
	d->f = has_all ? NULL : fetch_new(&(struct fetch_hooks){w, on_settled});
	memset(d->has, has_all, sizeof(d->has));
	return d;
}

static struct hash name_of(uint32_t piece)
{
	struct hash h = {{0}};

	bytes_put_u32(h.b, piece);
	return h;
}

static void fly(struct swarm *w, struct flying m)
{
	assert_true(w->flying_count < FLYING_MAX);
	w->flying[w->flying_count++] = m;
}

static void asked(struct swarm *w, uint32_t by, uint32_t of, uint32_t piece)
{
	struct device *d = &w->at[of];
	const uint64_t there = w->s.now + d->delay;

	if (d->dead)
		return;
	if (!d->has[piece]) {
		fly(w, (struct flying){there + d->delay, of, by, piece, WIRE_NO});
		return;
	}
	d->free_at = MAX(d->free_at, there) + (uint64_t)PIECE * SECOND / d->rate;
	d->sent++;
	fly(w, (struct flying){d->free_at + d->delay, of, by, piece, WIRE_DATA});
}

static void land(struct swarm *w, struct flying m)
{
	struct device *d = &w->at[m.to];
	const struct hash name = name_of(m.piece);
	uint8_t kind;

	if (m.type == WIRE_NO)
		fetch_no(d->f, &w->s, m.from + 1, &name);
	if (m.type == WIRE_OFFER)
		fetch_offered(d->f, &w->s, m.from + 1, &name);
	if (m.type != WIRE_DATA || !fetch_expects(d->f, m.from + 1, &name, &kind))
		return;
	(void)fetch_arrived(d->f, &w->s, m.from + 1, &name);
	d->has[m.piece] = true;
	if (++d->count == w->pieces)
		d->done_at = w->s.now;
	for (uint32_t k = 0; k < w->count; k++)
		if (k != m.to && w->at[k].f)
			fly(w, (struct flying){w->s.now + d->delay, m.to, k, m.piece, WIRE_OFFER});
}

static void pump(struct swarm *w, uint32_t k)
{
	struct wire_message m;

	actions_reset(&w->acts);
	assert_int_equal(fetch_pump(w->at[k].f, &w->s), ERR_OK);
	for (const struct action *a = w->acts.at; a && a < w->acts.at + w->acts.count; a++) {
		assert_int_equal(wire_decode((struct bytes){a->send.message, a->send.len}, &m), 0);
		for (uint32_t n = 0; n < m.names.count; n++)
			asked(w, k, (uint32_t)a->send.peer - 1,
			      bytes_get_u32(m.names.at + n * HASH_LEN));
	}
}

static void begin(struct swarm *w, uint32_t k)
{
	for (uint32_t n = 0; n < w->count; n++) {
		const struct source s = source_of(n + 1, RATELIMIT_LAN, false, w->s.now);
		if (n != k)
			fetch_up(w->at[k].f, &s);
	}
	for (uint32_t n = 0; n < w->pieces; n++) {
		const struct missing m = {.name = name_of(n), .kind = SEAL_CHUNK, .stored = PIECE};
		assert_int_equal(
			fetch_want(w->at[k].f, &m, FETCH_KEEP, (struct waiter){WAITER_DUTY, 0}),
			ERR_OK);
	}
}

/* Until all have all: how long that took, in ms. */
static uint64_t run(struct swarm *w)
{
	for (uint32_t k = 0; k < w->count; k++)
		if (w->at[k].f)
			begin(w, k);
	for (bool more = true; more; w->s.now += TICK) {
		assert_true(w->s.now < 200 * SECOND);
		for (uint32_t k = 0; k < w->flying_count; k++) {
			const struct flying m = w->flying[k];
			if (m.at > w->s.now)
				continue;
			w->flying[k--] = w->flying[--w->flying_count];
			land(w, m);
		}
		more = false;
		for (uint32_t k = 0; k < w->count; k++) {
			if (w->at[k].f)
				pump(w, k);
			more |= w->at[k].f && !w->at[k].done_at;
		}
	}
	return w->s.now / 1000;
}

static void swarm_free(struct swarm *w)
{
	for (uint32_t k = 0; k < w->count; k++)
		fetch_free(w->at[k].f);
	actions_fini(&w->acts);
	free(w);
}

/* What the pieces take at that speed, in ms. */
static uint64_t ideal(const struct swarm *w, uint64_t mbit)
{
	return (uint64_t)w->pieces * PIECE * 1000 / (mbit * MBIT);
}

/* A line is filled however long it is, but for the round trips in which that is found out. */
static void test_one_line_is_filled(void **state)
{
	static const uint64_t delays[] = {100, 10000, 50000};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(delays); k++) {
		struct swarm *w = swarm_new(4096);
		(void)add(w, 1000, delays[k], true);
		(void)add(w, 1000, 0, false);
		assert_in_range(run(w), 0, ideal(w, 990) + 7 * 2 * delays[k] / 1000);
		assert_int_equal(w->at[0].sent, w->pieces);
		swarm_free(w);
	}
}

static void test_sources_add_up(void **state)
{
	(void)state;
	for (uint32_t count = 2; count <= 4; count += 2) {
		struct swarm *w = swarm_new(4096);
		for (uint32_t k = 0; k < count; k++)
			(void)add(w, 200, 100 + 8000 * k, true);
		(void)add(w, 1000, 0, false);
		assert_in_range(run(w), 0, ideal(w, 190 * count));
		swarm_free(w);
	}
}

/* Nor does one that says nothing at all. */
static void test_a_slow_source_costs_nothing(void **state)
{
	static const uint64_t mbits[] = {0, 1, 5, 20, 50};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(mbits); k++) {
		struct swarm *w = swarm_new(2048);
		add(w, mbits[k], 100, true)->dead = !mbits[k];
		(void)add(w, 200, 100, true);
		(void)add(w, 1000, 0, false);
		assert_in_range(run(w), 0, ideal(w, 198));
		swarm_free(w);
	}
}

static void want(struct device *d, uint32_t piece, uint8_t kind, enum fetch_class c)
{
	const struct missing m = {.name = name_of(piece), .kind = kind, .stored = PIECE};

	assert_int_equal(fetch_want(d->f, &m, c, (struct waiter){WAITER_NONE, 0}), ERR_OK);
}

static bool is_expected(const struct device *d, uint64_t peer, uint32_t piece)
{
	const struct hash name = name_of(piece);
	uint8_t kind;

	return fetch_expects(d->f, peer, &name, &kind);
}

/* Whether it was asked for the reader, or ahead of it. */
static void test_a_reader_waits_less(void **state)
{
	(void)state;
	for (enum fetch_class c = FETCH_DEMAND; c <= FETCH_AHEAD; c++) {
		struct swarm *w = swarm_new(0);
		add(w, 1, 100, true)->dead = true;
		(void)add(w, 200, 100, true);
		struct device *d = add(w, 1000, 0, false);
		begin(w, 2);
		want(d, 0, SEAL_CHUNK, c);
		pump(w, 2);
		assert_true(is_expected(d, 1, 0) && !is_expected(d, 2, 0));
		want(d, 0, SEAL_CHUNK, FETCH_DEMAND);
		w->s.now = fetch_deadline(d->f);
		assert_in_range(w->s.now, FETCH_HURRY_USEC, FETCH_LATE_USEC / 2);
		pump(w, 2);
		assert_true(is_expected(d, 2, 0));
		swarm_free(w);
	}
}

static void test_a_late_one_is_not_asked_twice(void **state)
{
	struct swarm *w = swarm_new(0);
	const struct hash name = name_of(0);

	(void)state;
	struct device *holder = add(w, 1, 100, true);
	add(w, 200, 100, true)->has[0] = false;
	struct device *d = add(w, 1000, 0, false);
	begin(w, 2);
	want(d, 0, SEAL_CHUNK, FETCH_DEMAND);
	pump(w, 2);
	w->s.now = fetch_deadline(d->f);
	pump(w, 2);
	fetch_no(d->f, &w->s, 2, &name);
	pump(w, 2);
	assert_true(is_expected(d, 1, 0));
	assert_int_equal(holder->sent, 1);
	swarm_free(w);
}

static void test_nodes_go_before_chunks(void **state)
{
	struct swarm *w = swarm_new(0);

	(void)state;
	(void)add(w, 200, 100, true);
	struct device *d = add(w, 1000, 0, false);
	begin(w, 1);
	for (uint32_t k = 0; k <= 100; k++)
		want(d, k, k < 100 ? SEAL_CHUNK : SEAL_NODE, FETCH_AHEAD);
	pump(w, 1);
	assert_true(is_expected(d, 1, 100) && !is_expected(d, 1, 99));
	swarm_free(w);
}

static void test_receivers_feed_each_other(void **state)
{
	struct swarm *w = swarm_new(2048);

	(void)state;
	(void)add(w, 200, 100, true);
	while (w->count < DEVICES)
		(void)add(w, 1000, 100, false);
	assert_in_range(run(w), 0, ideal(w, 200) * 13 / 10);
	assert_in_range(w->at[0].sent, w->pieces, w->pieces * 13 / 10);
	swarm_free(w);
}

static void test_a_limit_is_kept(void **state)
{
	struct swarm *w = swarm_new(256);

	(void)state;
	(void)add(w, 1000, 100, true);
	(void)add(w, 1000, 100, true);
	fetch_limit(add(w, 1000, 0, false)->f, RATELIMIT_LAN, 40 * MBIT);
	assert_in_range(run(w), ideal(w, 41), ideal(w, 39));
	swarm_free(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_one_line_is_filled),
		cmocka_unit_test(test_sources_add_up),
		cmocka_unit_test(test_a_slow_source_costs_nothing),
		cmocka_unit_test(test_a_reader_waits_less),
		cmocka_unit_test(test_a_late_one_is_not_asked_twice),
		cmocka_unit_test(test_nodes_go_before_chunks),
		cmocka_unit_test(test_receivers_feed_each_other),
		cmocka_unit_test(test_a_limit_is_kept),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
