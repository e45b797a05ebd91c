// SPDX-License-Identifier: MIT
/* test_relay.c - a member in the middle forwards blocks */
#include "pair.h"
#include "replica/node_impl.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka needs the headers above. */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)
#define CHUNKS 40 /* enough for manifest nodes */
#define SECOND UINT64_C(1000000)

struct chain { /* author - middle - reader */
	struct pair pair;
	struct side *author, *middle, *reader;
	uint64_t to_reader; /* the session; the pair's own link is the one to the author */
	struct wr contents;
	struct inode_id file;
};

static struct side *add_member(struct pair *p, const char *name, enum role role)
{
	struct side *s = pair_add(p, name);

	pair_let_in(&p->a, s, role);
	return s;
}

static void chain_init(struct chain *c, enum role middle)
{
	struct pair *p = &c->pair;

	*c = (struct chain){.author = &p->a};
	pair_init(p, ROLE_NONE);
	c->middle = add_member(p, "middle", middle);
	c->reader = add_member(p, "reader", ROLE_WRITER);
	pair_meet(c->author, c->middle);
	pair_run(p);
	c->to_reader = pair_connect(c->middle, c->reader);
	for (uint32_t k = 0; k < CHUNKS * (PAIR_CHUNK / 4); k++)
		wr_u32(&c->contents, k);
	c->file = pair_put(c->author, "file", wr_view(&c->contents));
	pair_run(p);
	pair_wait(p, SECOND / 10); /* for the announcement of the file */
	pair_run(p);
}

static void chain_fini(struct chain *c)
{
	wr_fini(&c->contents);
	pair_fini(&c->pair);
}

static void configure(struct side *s, bool off, uint64_t rate)
{
	OK(pair_step(s, &(struct event){.kind = EV_POLICY,
					.policy = {.no_relay = off, .relay_rate = rate}}));
	pair_run(s->pair);
}

/* Read the whole file, and let time pass only while the read waits.  Returns the read's error. */
static enum err read_file(struct chain *c, struct side *s)
{
	const uint64_t file = pair_open(s, c->file, false);
	struct wr got = {0};
	enum err e = ERR_OK;

	while (!e && got.len < c->contents.len) {
		s->woken_count = 0;
		if (pair_read(s, file, got.len, PAIR_CHUNK, 1, &got) != ERR_AGAIN)
			continue;
		for (pair_run(s->pair); !s->woken_count; pair_run(s->pair))
			pair_wait(s->pair, SECOND / 100);
		e = s->woken[0].err;
	}
	assert_true(e || bytes_equal(wr_view(&got), wr_view(&c->contents)));
	OK(pair_close(s, file, false));
	wr_fini(&got);
	return e;
}

static bool has_route(const struct chain *c)
{
	struct device_id through;

	if (!relay_route(c->reader->node->relay, &c->author->config.device.pub, &through))
		return false;
	assert_memory_equal(&through, &c->middle->config.device.pub, sizeof(through));
	return true;
}

static void test_every_role_forwards(void **state)
{
	(void)state;
	for (enum role role = ROLE_HELPER; role <= ROLE_ADMIN; role++) {
		struct chain c;

		chain_init(&c, role);
		const uint64_t began = c.pair.now;

		assert_true(has_route(&c));
		OK(read_file(&c, c.reader));
		assert_int_equal(c.pair.now, began);
		assert_true(role == ROLE_HELPER || !c.middle->pieces_count);
		chain_fini(&c);
	}
}

/* Return true if a reader learns of a helper's backlog before the helper gets a new block. */
static bool learns_of_backlog(uint32_t author_rtt_usec)
{
	struct chain c;

	chain_init(&c, ROLE_HELPER);
	c.middle->rtt_usec = author_rtt_usec;
	pair_meet(c.author, c.middle);
	pair_run(&c.pair);
	c.author->deaf = true;
	pair_put(c.author, "shifted", (struct bytes){c.contents.at + 1, c.contents.len - 1});
	pair_run(&c.pair);
	const uint64_t until = fetch_source(c.reader->node->fetch, c.to_reader)->backlog_until;

	chain_fini(&c);
	return until != 0;
}

static void test_a_helper_announces_its_backlog(void **state)
{
	(void)state;
	assert_true(learns_of_backlog(40000));
	assert_false(learns_of_backlog(300));
}

static void test_routes_follow_sessions_and_the_setting(void **state)
{
	struct chain c;

	(void)state;
	chain_init(&c, ROLE_READER);
	configure(c.middle, true, 0);
	assert_false(has_route(&c));
	assert_int_equal(read_file(&c, c.reader), ERR_UNREACHABLE);
	configure(c.middle, false, 0);
	assert_true(has_route(&c));
	pair_disconnect(&c.pair, c.to_reader);
	assert_false(has_route(&c));
	c.to_reader = pair_connect(c.middle, c.reader);
	pair_run(&c.pair);
	assert_true(has_route(&c));
	OK(pair_step(c.author,
		     &(struct event){.kind = EV_ADMIT,
				     .member = {.what = MEMBER_REMOVE,
						.subject = c.reader->config.device.pub}}));
	pair_run(&c.pair);
	assert_int_not_equal(read_file(&c, c.reader), ERR_OK);
	assert_int_equal(c.author->did[ACT_SEND_PIECE], 0);
	chain_fini(&c);
}

static void test_a_refusing_member_ignores_requests(void **state)
{
	struct chain c;

	(void)state;
	chain_init(&c, ROLE_READER);
	configure(c.middle, true, 0);
	OK(pair_step(c.middle,
		     &(struct event){.kind = EV_FORWARD,
				     .peer = c.to_reader,
				     .names = {.at = c.author->pieces[0].name.b, .count = 1}}));
	assert_int_equal(c.pair.queue_count, 1);
	assert_int_equal(c.pair.queue[0].at[0], WIRE_NO);
	chain_fini(&c);
}

static void test_the_rate_is_limited(void **state)
{
	const uint64_t rate = 64 << 10;
	struct chain c;

	(void)state;
	chain_init(&c, ROLE_WRITER);
	configure(c.middle, false, rate);
	const uint64_t began = c.pair.now, expected = c.contents.len * SECOND / rate;

	OK(read_file(&c, c.reader));
	assert_in_range(c.pair.now - began, expected * 9 / 10, expected * 11 / 10);
	chain_fini(&c);
}

/* A keeper that found no source tries again as soon as there is a route. */
static void test_a_keeper_fetches_through_a_new_route(void **state)
{
	struct chain c;

	(void)state;
	chain_init(&c, ROLE_READER);
	configure(c.middle, true, 0);
	OK(pair_step(c.reader,
		     &(struct event){.kind = EV_KEEP, .hold = {.inode = INODE_ROOT, .yes = true}}));
	pair_run(&c.pair);
	assert_int_equal(c.reader->pieces_count, 0);
	configure(c.middle, false, 0);
	assert_int_equal(c.reader->pieces_count, c.author->pieces_count);
	chain_fini(&c);
}

/* In the chain author - middle - reader - far, the author is too far for the last device. */
static void test_a_request_is_forwarded_once(void **state)
{
	struct chain c;

	(void)state;
	chain_init(&c, ROLE_WRITER);
	struct side *far = add_member(&c.pair, "far", ROLE_WRITER);

	pair_meet(c.author, c.middle);
	pair_disconnect(&c.pair, c.to_reader);
	(void)pair_connect(c.middle, c.reader);
	(void)pair_connect(c.reader, far);
	pair_run(&c.pair);
	const uint64_t began = c.pair.now;

	assert_int_equal(read_file(&c, far), ERR_UNREACHABLE);
	assert_int_equal(c.pair.now, began);

	/* Two members ask each other to forward a block that nobody has. */
	const struct missing lost = {.name = {{1}}, .kind = SEAL_CHUNK, .stored = 100};
	struct side *const both[] = {c.middle, c.reader};

	for (size_t k = 0; k < ARRAY_LEN(both); k++) {
		OK(fetch_want(both[k]->node->fetch, &lost, FETCH_AHEAD, (struct waiter){0}));
		OK(pair_step(both[k], &(struct event){.kind = EV_TICK}));
	}
	pair_run(&c.pair);
	assert_int_equal(fetch_count(c.middle->node->fetch) + fetch_count(c.reader->node->fetch),
			 0);
	chain_fini(&c);
}

static void test_a_mesh_forwards_nothing(void **state)
{
	const struct missing lost = {.name = {{1}}, .kind = SEAL_CHUNK, .stored = 100};
	uint32_t requests = 0;
	struct chain c;

	(void)state;
	chain_init(&c, ROLE_WRITER);
	(void)pair_connect(c.author, c.reader);
	pair_run(&c.pair);
	OK(fetch_want(c.reader->node->fetch, &lost, FETCH_AHEAD, (struct waiter){0}));
	OK(pair_step(c.reader, &(struct event){.kind = EV_TICK}));
	for (; c.pair.queue_count; (void)pair_run_one(&c.pair)) {
		assert_int_not_equal(c.pair.queue[0].at[0], WIRE_FORWARD);
		requests += c.pair.queue[0].at[0] == WIRE_WANT;
	}
	assert_int_equal(requests, 2);
	chain_fini(&c);
}

static void test_requests_are_bounded(void **state)
{
	static struct hash names[WIRE_NAMES_MAX];
	struct chain c;

	(void)state;
	chain_init(&c, ROLE_WRITER);
	struct event ev = {.kind = EV_FORWARD,
			   .peer = c.to_reader,
			   .names = {.at = names[0].b, .count = WIRE_NAMES_MAX}};

	for (uint32_t count = 0; count < 2 * RELAY_QUEUED_MAX; pair_forget(&c.pair)) {
		for (size_t k = 0; k < WIRE_NAMES_MAX; k++)
			bytes_put_u32(names[k].b, ++count);
		OK(pair_step(c.middle, &ev));
	}
	assert_int_equal(fetch_count(c.middle->node->fetch), RELAY_IN_FLIGHT_MAX);
	assert_int_equal(spread_find(c.middle->node->spread, c.to_reader)->forwards,
			 RELAY_QUEUED_MAX);
	chain_fini(&c);
}

static void test_only_members_are_heard(void **state)
{
	const struct hash name = {{1}};
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_NONE);
	pair_link_to_join(&p, (const uint8_t[32]){0});
	struct event ev = {
		.kind = EV_FORWARD, .peer = p.session, .names = {.at = name.b, .count = 1}};

	assert_int_equal(pair_step(&p.a, &ev), ERR_MALFORMED);
	ev.kind = EV_GOSSIP;
	ev.gossip = &(struct wire_message){.type = WIRE_CONTACTS};
	assert_int_equal(pair_step(&p.a, &ev), ERR_MALFORMED);
	pair_fini(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_role_forwards),
		cmocka_unit_test(test_a_helper_announces_its_backlog),
		cmocka_unit_test(test_routes_follow_sessions_and_the_setting),
		cmocka_unit_test(test_a_refusing_member_ignores_requests),
		cmocka_unit_test(test_the_rate_is_limited),
		cmocka_unit_test(test_a_keeper_fetches_through_a_new_route),
		cmocka_unit_test(test_a_request_is_forwarded_once),
		cmocka_unit_test(test_a_mesh_forwards_nothing),
		cmocka_unit_test(test_requests_are_bounded),
		cmocka_unit_test(test_only_members_are_heard),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
