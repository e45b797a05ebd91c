// SPDX-License-Identifier: MIT
/* test_inquiry.c - when a device waits for a nearby peer, and when it stops waiting */
#include "replica/transfer/fetch.h"
#include "replica/transfer/inquiry.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>
#undef fail

#define TIMEOUT_USEC UINT64_C(4000000)
#define NOTHING WIRE_BLOCK_STATES

enum { NOBODY, AUTHOR, LOWER, HIGHER, PEERS }; /* the last two are nearby, and named by their ids */

static struct device {
	struct fetch *fetch;
	struct rng rng;
	struct actions actions;
	struct step step;
	struct missing block;
	uint64_t requested; /* the peer that got a request in the last pump */
	uint64_t told[PEERS]; /* the last state that each peer got in it */
	enum err outcome;
} d;

static void on_settled(void *arg, struct step *step, struct waiter waiter, const struct hash *name,
		       enum err err)
{
	(void)arg, (void)step, (void)waiter, (void)name;
	d.outcome = err;
}

static void pump(void)
{
	struct wire_message m;

	d.requested = NOBODY;
	d.told[AUTHOR] = d.told[LOWER] = d.told[HIGHER] = NOTHING;
	actions_reset(&d.actions);
	assert_int_equal(fetch_pump(d.fetch, &d.step), ERR_OK);
	for (uint32_t k = 0; k < d.actions.count; k++) {
		const struct action *a = &d.actions.at[k];

		assert_int_equal(wire_decode((struct bytes){a->send.message, a->send.len}, &m), 0);
		if (m.type == WIRE_BLOCK_STATE)
			d.told[a->send.peer] = m.names.number;
		else
			d.requested = a->send.peer;
	}
}

static void read_next_block(void)
{
	d.block.name.b[0]++;
	d.step.now++;
	assert_int_equal(
		fetch_want(d.fetch, &d.block, FETCH_DEMAND, (struct waiter){WAITER_READ, 1}),
		ERR_OK);
	pump();
}

static void hear(uint64_t peer, enum wire_block_state state)
{
	fetch_on_state(d.fetch, &d.step, peer, state, &d.block.name, false);
	pump();
}

static void refuse(uint64_t peer)
{
	assert_int_equal(d.requested, peer);
	fetch_no(d.fetch, &d.step, peer, &d.block.name);
	pump();
}

static void deliver(uint64_t peer)
{
	assert_int_equal(d.requested, peer);
	(void)fetch_arrived(d.fetch, &d.step, peer, &d.block.name);
	pump();
}

static void wait_for_deadline(void)
{
	assert_in_range(fetch_deadline(d.fetch), d.step.now + 1, d.step.now + TIMEOUT_USEC);
	d.step.now = fetch_deadline(d.fetch);
	pump();
}

/* Begin a read, and with it an inquiry.  The nearby peers are known to lack other blocks. */
static int set_up(void **state)
{
	(void)state;
	d = (struct device){.fetch = fetch_new(&(struct fetch_hooks){NULL, on_settled}),
			    .step = {.rng = &d.rng, .acts = &d.actions},
			    .block = {.kind = SEAL_CHUNK, .stored = 1000}};
	fetch_set_read_timeout(d.fetch, TIMEOUT_USEC);
	for (uint64_t peer = AUTHOR; peer < PEERS; peer++) {
		struct source s =
			source_of(peer, peer == AUTHOR ? RATELIMIT_WAN : RATELIMIT_LAN, false, 0);

		s.has_lower_id = peer != HIGHER;
		s.lacks_until = peer == AUTHOR ? 0 : UINT64_MAX;
		fetch_up(d.fetch, &s);
	}
	read_next_block();
	assert_int_equal(d.told[AUTHOR], NOTHING);
	assert_int_equal(d.told[LOWER], WIRE_BLOCK_ASK);
	assert_int_equal(d.told[HIGHER], WIRE_BLOCK_ASK);
	assert_int_equal(d.requested, NOBODY);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	fetch_free(d.fetch);
	actions_fini(&d.actions);
	return 0;
}

static void test_each_report(void **state)
{
	static const uint64_t source[][2] = {
		/* after that report from LOWER, and from HIGHER */
		[WIRE_BLOCK_ABSENT] = {AUTHOR, AUTHOR},    [WIRE_BLOCK_STORED] = {LOWER, HIGHER},
		[WIRE_BLOCK_REQUESTED] = {NOBODY, NOBODY}, [WIRE_BLOCK_WANTED] = {NOBODY, AUTHOR},
		[WIRE_BLOCK_ASK] = {NOBODY, AUTHOR},       [WIRE_BLOCK_PEEK] = {AUTHOR, AUTHOR},
	};

	for (enum wire_block_state report = 0; report < ARRAY_LEN(source); report++) {
		for (uint64_t peer = LOWER; peer <= HIGHER; peer++) {
			set_up(state);
			hear(LOWER + HIGHER - peer, WIRE_BLOCK_ABSENT);
			hear(AUTHOR, WIRE_BLOCK_REQUESTED); /* it is distant, and does not count */
			hear(peer, report);
			assert_int_equal(d.requested, source[report][peer - LOWER]);
			assert_int_equal(d.told[peer], wire_block_is_question(report)
							       ? WIRE_BLOCK_WANTED
							       : NOTHING);
			tear_down(state);
		}
	}
}

static void test_a_requester_waits_for_nobody(void **state)
{
	const struct source second = source_of(PEERS, RATELIMIT_WAN, false, 0);

	(void)state;
	hear(LOWER, WIRE_BLOCK_ABSENT);
	hear(HIGHER, WIRE_BLOCK_ABSENT);
	hear(LOWER, WIRE_BLOCK_ASK);
	assert_int_equal(d.told[LOWER], WIRE_BLOCK_REQUESTED);
	fetch_up(d.fetch, &second);
	fetch_down(d.fetch, AUTHOR);
	pump();
	deliver(second.peer);
	assert_int_equal(d.told[LOWER], WIRE_BLOCK_STORED);
	assert_int_equal(d.told[HIGHER], NOTHING);
}

static void test_a_forwarder_waits_for_nobody(void **state)
{
	const struct fetch_for_peer request = {.name = d.block.name, .waiter = LOWER};

	(void)state;
	hear(LOWER, WIRE_BLOCK_REQUESTED);
	assert_int_equal(fetch_want_for_peer(d.fetch, &request), ERR_OK);
	pump();
	deliver(AUTHOR);
}

static void test_a_cancelled_read_releases_its_watchers(void **state)
{
	(void)state;
	hear(HIGHER, WIRE_BLOCK_WANTED);
	fetch_leave(d.fetch, (struct waiter){WAITER_READ, 1});
	pump();
	assert_int_equal(d.told[HIGHER], WIRE_BLOCK_ABSENT);
}

static void test_a_lost_session_ends_the_wait(void **state)
{
	(void)state;
	hear(LOWER, WIRE_BLOCK_REQUESTED);
	fetch_down(d.fetch, LOWER);
	fetch_down(d.fetch, HIGHER);
	pump();
	deliver(AUTHOR);
}

static void test_only_the_first_block_has_a_brief_inquiry(void **state)
{
	(void)state;
	wait_for_deadline();
	assert_int_equal(d.requested, AUTHOR);
	read_next_block();
	wait_for_deadline();
	assert_int_equal(d.step.now, 1 + INQUIRY_ANSWER_USEC);
	deliver(AUTHOR);
}

static void test_silent_peers_delay_only_one_block(void **state)
{
	(void)state;
	wait_for_deadline();
	assert_int_equal(d.step.now, 1 + INQUIRY_BRIEF_USEC);
	d.step.now = INQUIRY_ANSWER_USEC; /* the round trip to the author */
	deliver(AUTHOR);
	read_next_block();
	deliver(AUTHOR);
	hear(LOWER, WIRE_BLOCK_ABSENT);
	read_next_block();
	assert_int_equal(d.requested, NOBODY);
}

static void test_a_block_that_never_comes(void **state)
{
	(void)state;
	while (!d.requested && d.step.now < TIMEOUT_USEC) {
		hear(LOWER, WIRE_BLOCK_REQUESTED);
		wait_for_deadline();
	}
	assert_int_equal(d.step.now, 1 + TIMEOUT_USEC / 4);
	deliver(AUTHOR);
}

static void test_a_false_copy_is_tried_once(void **state)
{
	(void)state;
	hear(LOWER, WIRE_BLOCK_STORED);
	refuse(LOWER);
	hear(LOWER, WIRE_BLOCK_STORED);
	hear(HIGHER, WIRE_BLOCK_ABSENT);
	deliver(AUTHOR);
}

static void test_a_local_limit_holds_up_no_read(void **state)
{
	(void)state;
	fetch_limit(d.fetch, RATELIMIT_LAN, d.block.stored / 10);
	hear(LOWER, WIRE_BLOCK_STORED);
	deliver(LOWER);
	read_next_block();
	hear(LOWER, WIRE_BLOCK_STORED);
	hear(HIGHER, WIRE_BLOCK_ABSENT);
	deliver(AUTHOR);
}

static void test_only_refusals_fail_a_read(void **state)
{
	(void)state;
	hear(LOWER, WIRE_BLOCK_ABSENT);
	hear(HIGHER, WIRE_BLOCK_ABSENT);
	refuse(AUTHOR);
	refuse(LOWER);
	assert_int_equal(d.outcome, ERR_OK);
	refuse(HIGHER);
	assert_int_equal(d.outcome, ERR_UNREACHABLE);
}

static void test_a_full_cache_makes_nobody_wait(void **state)
{
	(void)state;
	wait_for_deadline();
	fetch_streamed(d.fetch, &d.step, AUTHOR, &d.block.name);
	read_next_block();
	assert_int_equal(d.told[HIGHER], WIRE_BLOCK_PEEK);
	hear(HIGHER, WIRE_BLOCK_ASK);
	assert_int_equal(d.told[HIGHER], WIRE_BLOCK_ABSENT);
}

static void test_idle_peers_are_only_sampled(void **state)
{
	(void)state;
	for (int k = 0; k < INQUIRY_IDLE_ABSENCES; k++) {
		hear(LOWER, WIRE_BLOCK_ABSENT);
		hear(HIGHER, WIRE_BLOCK_ABSENT);
		deliver(AUTHOR);
		read_next_block();
	}
	assert_int_equal(d.told[LOWER], NOTHING);
	deliver(AUTHOR);
	hear(HIGHER, WIRE_BLOCK_ASK);
	read_next_block();
	assert_int_equal(d.told[LOWER], NOTHING);
	assert_int_equal(d.told[HIGHER], WIRE_BLOCK_ASK);
	d.step.now += INQUIRY_SAMPLE_USEC;
	read_next_block();
	assert_int_equal(d.told[LOWER], WIRE_BLOCK_ASK);
}

static void test_nearness_is_measured(void **state)
{
	static const struct {
		uint32_t handshake_usec, answer_usec;
		bool has_local_address, is_near;
	} rows[] = {
		{300, 90000, true, true}, /* a busy computer in the office */
		{90000, 3000, true, true}, /* Wi-Fi that was saving power */
		{40000, 40000, true, false}, /* a VPN */
		{3000, 3000, false, false}, /* another house in the town */
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		struct source s = source_of(1, RATELIMIT_LAN, false, 0);

		source_locate(&s, rows[k].has_local_address, rows[k].handshake_usec);
		for (int answers = 0; answers < 3; answers++)
			source_answered(&s, &(struct source_ask){.alone = true},
					rows[k].answer_usec);
		assert_int_equal(s.is_near, rows[k].is_near);
	}
}

#define DURING_INQUIRY(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_report),
		DURING_INQUIRY(test_a_requester_waits_for_nobody),
		DURING_INQUIRY(test_a_forwarder_waits_for_nobody),
		DURING_INQUIRY(test_a_cancelled_read_releases_its_watchers),
		DURING_INQUIRY(test_a_lost_session_ends_the_wait),
		DURING_INQUIRY(test_only_the_first_block_has_a_brief_inquiry),
		DURING_INQUIRY(test_silent_peers_delay_only_one_block),
		DURING_INQUIRY(test_a_block_that_never_comes),
		DURING_INQUIRY(test_a_false_copy_is_tried_once),
		DURING_INQUIRY(test_a_local_limit_holds_up_no_read),
		DURING_INQUIRY(test_only_refusals_fail_a_read),
		DURING_INQUIRY(test_a_full_cache_makes_nobody_wait),
		DURING_INQUIRY(test_idle_peers_are_only_sampled),
		cmocka_unit_test(test_nearness_is_measured),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
