// SPDX-License-Identifier: MIT
/*
 * test_search.c - two searches with simulated routers, mailboxes and time
 *
 * A router has one flow for each socket and remote port, and forgets it after 30 seconds.  It lets
 * in only packets of a flow.  A tunnel is up as soon as the leader has received a probe.
 */
#include "reach/search.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define SECOND UINT64_C(1000)
#define MINUTE (60 * SECOND)
#define DAY (MINUTE * 60 * 24)
#define FLOW_MS (30 * SECOND)
#define PORTS 65536

enum router {
	PLAIN, /* keeps the source port */
	LAX, /* gives that port away if the peer's packet comes first */
	SYMMETRIC, /* takes a random port for each flow */
	DISTANT, /* is symmetric, and short probes do not reach it */
	BLOCKING, /* looks plain, but passes no probe */
};

struct flow {
	uint16_t outside_port, remote_port;
	uint64_t until_ms;
};

struct side {
	struct search search;
	struct side *peer;
	enum router router;
	struct rendezvous_place place;
	uint16_t port; /* of the published socket */
	bool is_off, is_busy; /* is_busy: another search has the turn for a port search */
	uint64_t delay_ms; /* until the peer reads a record */

	uint32_t edition;
	struct rendezvous_record mailbox;
	uint64_t read_at_ms, run_at_ms;

	struct flow flows[PORTS]; /* of the published socket, by the remote port */
	struct flow spares[SEARCH_SPARE_SOCKETS];
	uint64_t taken_until_ms; /* a lax router uses the published port itself */
	uint64_t ipv6_open_until_ms;
	bool has_hit; /* a probe has got through */
	unsigned normal_probes, short_probes, writes;
};

static struct side sides[2];
static struct side *const leader = &sides[0], *const follower = &sides[1];
static struct rng rng;
static uint64_t now;

/* ---- routers ---- */

static bool is_symmetric(const struct side *side)
{
	return side->router == SYMMETRIC || side->router == DISTANT;
}

static void set_address(struct side *side, uint32_t ip, uint16_t port)
{
	side->port = port;
	side->place.ipv4 =
		reach_address_from_endpoint((struct endpoint){ip, is_symmetric(side) ? 0 : port});
	side->taken_until_ms = 0;
	memset(side->flows, 0, sizeof(side->flows));
}

static bool admits(const struct flow *flow, uint16_t port, uint16_t from_port)
{
	return now < flow->until_ms && flow->outside_port == port && flow->remote_port == from_port;
}

static bool lets_in(struct side *side, uint16_t port, uint16_t from_port)
{
	if (admits(&side->flows[from_port], port, from_port))
		return true;
	for (size_t i = 0; i < SEARCH_SPARE_SOCKETS; i++)
		if (admits(&side->spares[i], port, from_port))
			return side->search.ports == SEARCH_PORTS_OPENING;
	if (side->router == LAX && port == side->port && from_port == side->peer->port)
		side->taken_until_ms = now + FLOW_MS;
	return false;
}

/* The follower answers a probe on the same path, so either direction is enough. */
static void deliver(struct side *to, struct bytes datagram)
{
	if (to->is_off || search_has_tunnel(&to->search) || !search_expects_packets(&to->search) ||
	    !rendezvous_is_probe(&to->search.keys, datagram))
		return;
	for (size_t i = 0; i < ARRAY_LEN(sides); i++) {
		search_tunnel_started(&sides[i].search, now);
		search_tunnel_up(&sides[i].search, now);
	}
}

static void send_ipv4(struct side *side, struct flow *flow, const struct search_probe *probe)
{
	struct side *peer = side->peer;

	if (probe->is_short && side->router == DISTANT)
		return;
	if (now >= flow->until_ms || flow->remote_port != probe->to.port) {
		const bool keeps_port = !is_symmetric(side) && now >= side->taken_until_ms;

		flow->remote_port = probe->to.port;
		flow->outside_port =
			keeps_port ? side->port : (uint16_t)(1024 + rng_below(&rng, PORTS - 1024));
	}
	flow->until_ms = now + FLOW_MS;
	if (probe->is_short || side->router == BLOCKING || peer->router == BLOCKING ||
	    !reach_address_same_ip(&probe->to, &peer->place.ipv4))
		return;
	if (lets_in(peer, probe->to.port, flow->outside_port))
		side->has_hit = true;
}

static void on_probe(void *arg, const struct search_probe *probe)
{
	struct side *side = arg;
	const unsigned count = probe->is_from_spares ? SEARCH_SPARE_SOCKETS : 1;

	*(probe->is_short ? &side->short_probes : &side->normal_probes) += count;
	if (!reach_address_is_ipv4(&probe->to)) {
		side->ipv6_open_until_ms = now + FLOW_MS;
		side->has_hit |= !probe->is_short && now < side->peer->ipv6_open_until_ms;
		return;
	}
	for (unsigned i = 0; i < count; i++)
		send_ipv4(side,
			  probe->is_from_spares ? &side->spares[i] : &side->flows[probe->to.port],
			  probe);
}

/* ---- time ---- */

static void run_side(struct side *side)
{
	const struct search_context context = {.now_ms = now,
					       .place = side->place,
					       .may_search_ports = !side->is_busy,
					       .rng = &rng,
					       .send = on_probe,
					       .arg = side};

	if (now >= side->peer->read_at_ms) {
		side->peer->read_at_ms = SEARCH_NEVER;
		search_read(&side->search, &side->peer->mailbox, now);
	}
	side->has_hit = false;
	side->run_at_ms = search_run(&side->search, &context);
	if (side->has_hit && search_expects_packets(&side->search))
		deliver(side->peer, BYTES_OF(side->search.keys.own_probe));
	if (side->edition == side->search.edition || side->search.own.nonce == 0)
		return;
	side->edition = side->search.edition;
	side->mailbox = side->search.own;
	side->read_at_ms = now + side->delay_ms;
	side->writes++;
}

static bool is_connected(void)
{
	return leader->search.state == SEARCH_CONNECTED;
}

/* Run until the two are connected, or for a time.  Returns the time taken. */
static uint64_t run(uint64_t duration_ms)
{
	const uint64_t start = now, end = now + duration_ms;

	while (now < end) {
		uint64_t next = end;

		for (size_t i = 0; i < ARRAY_LEN(sides); i++)
			if (!sides[i].is_off)
				run_side(&sides[i]);
		if (is_connected())
			break;
		for (size_t i = 0; i < ARRAY_LEN(sides); i++)
			if (!sides[i].is_off)
				next = MIN(next,
					   MIN(sides[i].run_at_ms, sides[i].peer->read_at_ms));
		now = MAX(now, next);
	}
	return now - start;
}

static void start_side(struct side *side)
{
	side->is_off = false;
	side->edition = 0;
	search_init(&side->search, &(struct reach_find){.secret = {1}, .is_leader = side == leader},
		    now);
}

static void start(enum router first, enum router second, uint64_t seed)
{
	rng_init_number(&rng, seed);
	now = SECOND;
	for (size_t i = 0; i < ARRAY_LEN(sides); i++) {
		memset(&sides[i], 0, sizeof(sides[i]));
		sides[i].peer = &sides[1 - i];
		sides[i].router = i == 0 ? first : second;
		sides[i].delay_ms = 100 + rng_below(&rng, 2 * SECOND);
		sides[i].read_at_ms = SEARCH_NEVER;
		set_address(&sides[i], (uint32_t)(0x0b000102 + i), (uint16_t)(4000 + i));
		start_side(&sides[i]);
	}
}

static void assert_reports(enum reach_target_state expected)
{
	assert_int_equal(search_report(&leader->search, now), expected);
	assert_int_equal(search_report(&follower->search, now), expected);
}

/* ---- tests ---- */

static void test_every_pair_of_routers(void **state)
{
	(void)state;
	for (unsigned k = 0; k < 4 * 4 * 4; k++) {
		start((enum router)(k % 4), (enum router)(k / 4 % 4), k);
		const bool has_port_search = is_symmetric(leader) || is_symmetric(follower);

		run(has_port_search ? 30 * SECOND : 5 * SECOND);
		if (!is_symmetric(leader) || !is_symmetric(follower)) {
			assert_reports(REACH_CONNECTED);
			continue;
		}
		assert_reports(REACH_BOTH_SYMMETRIC);
		assert_int_equal(leader->normal_probes + follower->normal_probes, 0);
	}
}

static void test_ipv6_needs_no_port_search(void **state)
{
	(void)state;
	for (enum router router = PLAIN; router <= DISTANT; router++) {
		start(SYMMETRIC, router, 1);
		leader->place.ipv6 = (struct reach_address){{0x20, 0x01, [15] = 1}, 4000};
		follower->place.ipv6 = (struct reach_address){{0x20, 0x01, [15] = 2}, 4000};
		run(5 * SECOND);
		assert_reports(REACH_CONNECTED);
		assert_in_range(leader->short_probes + follower->normal_probes, 1, 10);
	}
}

static void test_an_absent_peer_costs_one_call_and_is_found_later(void **state)
{
	(void)state;
	start(LAX, LAX, 1);
	follower->is_off = true;
	assert_false(search_is_unanswered(&leader->search, now));
	run(20 * SECOND);
	assert_int_equal(search_report(&leader->search, now), REACH_SEARCHING);
	assert_true(search_is_eager(&leader->search, now));
	assert_true(search_is_unanswered(&leader->search, now));
	run(DAY);
	assert_true(search_is_unanswered(&leader->search, now));
	assert_int_equal(search_report(&leader->search, now), REACH_NO_RECORD);
	assert_false(search_is_eager(&leader->search, now));
	assert_int_equal(leader->writes, 1);

	set_address(leader, 0x0b000102, 5000); /* a fresh socket is not worth a write */
	run(DAY);
	assert_int_equal(leader->writes, 1);
	start_side(follower);
	run(10 * SECOND);
	assert_reports(REACH_CONNECTED);
	assert_false(search_is_unanswered(&leader->search, now));
}

static void test_a_stale_record_gets_only_short_probes(void **state)
{
	(void)state;
	start(SYMMETRIC, PLAIN, 1);
	run_side(follower);
	follower->is_off = true;
	run(10 * SECOND);
	assert_int_equal(search_report(&leader->search, now), REACH_RECORD_SEEN);
	run(DAY);
	assert_int_equal(search_report(&leader->search, now), REACH_NO_ANSWER);
	assert_int_equal(leader->normal_probes, 0);
	assert_in_range(leader->short_probes, 1, 20);
}

static void test_a_new_address_takes_a_new_nonce(void **state)
{
	(void)state;
	for (uint64_t ms = 100; ms < 4 * SECOND; ms += 300) {
		start(LAX, LAX, ms);
		run(ms);
		if (is_connected())
			continue;
		set_address(follower, 0x0b000909, 5000);
		run(8 * SECOND);
		assert_reports(REACH_CONNECTED);
	}
}

static void test_a_peer_that_has_lost_the_tunnel_calls_again(void **state)
{
	(void)state;
	start(PLAIN, PLAIN, 1);
	run(MINUTE);
	search_read(&leader->search, &follower->mailbox, now);
	search_moved(&leader->search, now);
	assert_reports(REACH_CONNECTED);

	follower->read_at_ms = leader->read_at_ms = SEARCH_NEVER;
	search_tunnel_ended(&follower->search, now);
	run_side(follower);
	now = follower->read_at_ms;
	run_side(leader);
	assert_false(search_has_tunnel(&leader->search));
	run(10 * SECOND);
	assert_reports(REACH_CONNECTED);
}

static void test_an_answer_after_the_call_has_failed(void **state)
{
	(void)state;
	start(PLAIN, PLAIN, 1);
	run_side(follower);
	follower->is_off = true;
	run(5 * MINUTE);
	const uint64_t old_nonce = leader->search.own.nonce;

	follower->mailbox.seen = old_nonce;
	follower->read_at_ms = now;
	run(SECOND);
	assert_int_equal(leader->search.state, SEARCH_CALLING);
	assert_int_not_equal(leader->mailbox.nonce, old_nonce);
	assert_int_equal(leader->normal_probes, 0);
}

static void test_a_call_waits_for_the_outside_address(void **state)
{
	(void)state;
	start(PLAIN, PLAIN, 1);
	leader->place.ipv4 = (struct reach_address){0};
	run(DAY);
	assert_int_equal(leader->writes + leader->short_probes, 0);
	set_address(leader, 0x0b000102, 4000);
	run(10 * SECOND);
	assert_reports(REACH_CONNECTED);
}

static void test_a_port_search_waits_for_its_turn(void **state)
{
	(void)state;
	start(PLAIN, SYMMETRIC, 1);
	leader->is_busy = true;
	run(10 * SECOND);
	assert_reports(REACH_RECORD_SEEN);
	assert_int_equal(leader->normal_probes, 0);
	leader->is_busy = false;
	run(20 * SECOND);
	assert_reports(REACH_CONNECTED);
}

static void test_failures_are_bounded_and_back_off(void **state)
{
	(void)state;
	start(BLOCKING, SYMMETRIC, 1);
	while (leader->search.state != SEARCH_RESTING)
		run(100);
	assert_int_equal(leader->normal_probes, SEARCH_GUESSES_MAX);
	run(DAY);
	assert_reports(REACH_NO_PATH);
	leader->writes = 0;
	run(DAY);
	assert_in_range(leader->writes, 6, 2 * 6 + 2);

	/* A waiting read brings the next try forward, but is not made to wait for it. */
	run(2 * MINUTE);
	const unsigned writes = leader->writes;

	search_hurry(&leader->search, now);
	run(SECOND);
	assert_int_equal(leader->writes, writes + 1);
	assert_int_equal(search_report(&leader->search, now), REACH_NO_PATH);
	search_moved(&leader->search, now);
	assert_true(reach_protocol_is_promising(search_report(&leader->search, now)));
}

static void test_a_hostile_peer_cannot_keep_a_port_search_running(void **state)
{
	(void)state;
	start(BLOCKING, SYMMETRIC, 1);
	for (unsigned i = 0; i < 180; i++) {
		start_side(follower);
		run(20 * SECOND);
	}
	assert_in_range(leader->normal_probes, 3 * SEARCH_GUESSES_MAX, 6 * SEARCH_GUESSES_MAX);
}

static void test_frequent_changes_cause_few_calls(void **state)
{
	(void)state;
	start(PLAIN, PLAIN, 1);
	follower->is_off = true;
	for (uint32_t i = 0; i < 60; i++) {
		search_moved(&leader->search, now);
		run(2 * MINUTE);
	}
	assert_in_range(leader->writes, 8, 13);
	leader->writes = 0;
	for (uint32_t i = 0; i < 60; i++) {
		set_address(leader, 0x0b000900 + i, 4000);
		run(2 * MINUTE);
		assert_true(i > 0 || leader->writes == 1);
	}
	assert_in_range(leader->writes, 8, 13);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_pair_of_routers),
		cmocka_unit_test(test_ipv6_needs_no_port_search),
		cmocka_unit_test(test_an_absent_peer_costs_one_call_and_is_found_later),
		cmocka_unit_test(test_a_stale_record_gets_only_short_probes),
		cmocka_unit_test(test_a_new_address_takes_a_new_nonce),
		cmocka_unit_test(test_a_peer_that_has_lost_the_tunnel_calls_again),
		cmocka_unit_test(test_an_answer_after_the_call_has_failed),
		cmocka_unit_test(test_a_call_waits_for_the_outside_address),
		cmocka_unit_test(test_a_port_search_waits_for_its_turn),
		cmocka_unit_test(test_failures_are_bounded_and_back_off),
		cmocka_unit_test(test_frequent_changes_cause_few_calls),
		cmocka_unit_test(test_a_hostile_peer_cannot_keep_a_port_search_running)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
