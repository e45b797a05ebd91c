// SPDX-License-Identifier: MIT
/*
 * search.c - see search.h
 *
 * A device calls by publishing a record with a new nonce and its addresses.  A device that reads a
 * new nonce opens its own router with short probes, and then publishes that nonce as "seen".  The
 * caller reads this, and sends normal probes, which get through.  No clocks need to agree.
 *
 * R1  Normal probes go only to a peer whose record has seen our current nonce.  Some routers give
 *     a port away if a stranger's packet arrives before their own computer has sent one.  This
 *     rule also ensures that no stale address is probed.
 * R2  A nonce is published with one set of addresses.  When they change, so does the nonce.
 * R3  A device that is calling or punching keeps its nonce when the peer's changes.  Otherwise the
 *     two would chase each other.
 * R4  A port search has at most SEARCH_GUESSES_MAX guesses, and all port searches for one peer
 * share a budget.  Each probe takes an entry in the tables of routers.
 *
 * A resting search does not publish small changes of its addresses.  The peer calls when it
 * returns, and the answer has the current ones.
 */
#include "reach/search.h"
#include "base/ratelimit.h"

#define CALL_MS 60000 /* until a call without an answer has failed */
#define PROMISING_MS 30000 /* A peer that is running has answered within this time. */
#define HURRY_MS 10000
#define SHORT_PROBE_MS 5000 /* well below the 30 seconds after which routers forget a flow */
#define PROBE_MS 500
#define PUNCH_MS 10000 /* without a port search */
#define IPV6_HEAD_START_MS 1500

#define PORT_SEARCH_MS 36000
#define GUESS_ROUND_MS 100
#define GUESSES_PER_ROUND 10
#define FIRST_GUESSED_PORT 1024
#define OPEN_ROUND_MS 9000
#define OPEN_SHORT_MS 18000 /* then the spare sockets send normal probes, for a distant NAT */
#define PORT_PROBES_BURST (3 * SEARCH_GUESSES_MAX)
#define PORT_PROBES_PER_SECOND 2

#define RETRY_FIRST_MS 2000
#define RETRY_MAX_MS (4 * UINT64_C(3600000))

/* Of the calls that events on this computer cause.  Containers and VPNs can cause many. */
#define MOVES_BURST 8
#define MOVE_MS (30 * 60000)

#define BIT(state) (1U << (state))

static const unsigned transitions[] = {
	[SEARCH_CALLING] = BIT(SEARCH_CALLING) | BIT(SEARCH_PUNCHING) | BIT(SEARCH_CONNECTING) |
			   BIT(SEARCH_CONNECTED) | BIT(SEARCH_RESTING),
	[SEARCH_PUNCHING] = BIT(SEARCH_CALLING) | BIT(SEARCH_CONNECTING) | BIT(SEARCH_CONNECTED) |
			    BIT(SEARCH_RESTING),
	[SEARCH_CONNECTING] = BIT(SEARCH_CALLING) | BIT(SEARCH_CONNECTED) | BIT(SEARCH_RESTING),
	[SEARCH_CONNECTED] = BIT(SEARCH_CALLING),
	[SEARCH_RESTING] = BIT(SEARCH_CALLING) | BIT(SEARCH_CONNECTED),
};

static void enter(struct search *s, enum search_state state, uint64_t now_ms)
{
	assert(transitions[s->state] & BIT(state));
	s->state = state;
	s->since_ms = now_ms;
	s->probe_at_ms = now_ms;
	s->ports = SEARCH_PORTS_NONE;
}

/* Start a call.  search_run() publishes it as soon as the outside address is known. */
static void call(struct search *s, uint64_t now_ms)
{
	enter(s, SEARCH_CALLING, now_ms);
	s->own.nonce = 0;
	s->own.seen = 0;
}

static void rest(struct search *s, enum reach_target_state outcome, uint64_t now_ms)
{
	enter(s, SEARCH_RESTING, now_ms);
	s->outcome = outcome;
	s->retry_at_ms = SEARCH_NEVER;
	if (outcome == REACH_NO_RECORD || outcome == REACH_NO_ANSWER) {
		s->failures = 0;
		return;
	}
	const uint64_t delay = (uint64_t)RETRY_FIRST_MS << (3 * MIN(s->failures, 8U));

	s->retry_at_ms = now_ms + MIN(delay, RETRY_MAX_MS);
	s->failures++;
}

void search_init(struct search *s, const struct reach_find *find, uint64_t now_ms)
{
	*s = (struct search){.is_leader = find->is_leader, .state = SEARCH_CALLING};
	memcpy(s->secret, find->secret, sizeof(s->secret));
	call(s, now_ms);
}

bool search_has_tunnel(const struct search *s)
{
	return s->state == SEARCH_CONNECTING || s->state == SEARCH_CONNECTED;
}

bool search_expects_packets(const struct search *s)
{
	return s->state != SEARCH_RESTING && s->own.seen != 0 && s->own.seen == s->peer.nonce;
}

/* ---- places ---- */

static bool is_symmetric(const struct rendezvous_place *place)
{
	return reach_address_is_set(&place->ipv4) && place->ipv4.port == 0;
}

static bool is_same_place(const struct rendezvous_place *a, const struct rendezvous_place *b)
{
	return reach_address_equal(&a->ipv4, &b->ipv4) && reach_address_equal(&a->ipv6, &b->ipv6) &&
	       reach_address_equal(&a->mapped, &b->mapped);
}

/* Return true if two places differ at most in their sockets and temporary IPv6 addresses. */
static bool is_same_network(const struct rendezvous_place *a, const struct rendezvous_place *b)
{
	return reach_address_same_ip(&a->ipv4, &b->ipv4) && is_symmetric(a) == is_symmetric(b) &&
	       reach_address_is_set(&a->ipv6) == reach_address_is_set(&b->ipv6) &&
	       reach_address_equal(&a->mapped, &b->mapped);
}

static bool both_have_ipv6(const struct search *s)
{
	return reach_address_is_set(&s->own.place.ipv6) &&
	       reach_address_is_set(&s->peer.place.ipv6);
}

static bool both_are_symmetric(const struct search *s)
{
	return is_symmetric(&s->own.place) && is_symmetric(&s->peer.place);
}

static enum search_ports port_search_role(const struct search *s)
{
	if (!reach_address_is_set(&s->peer.place.ipv4) || both_are_symmetric(s))
		return SEARCH_PORTS_NONE;
	if (is_symmetric(&s->own.place))
		return SEARCH_PORTS_OPENING;
	if (is_symmetric(&s->peer.place))
		return SEARCH_PORTS_GUESSING;
	return SEARCH_PORTS_NONE;
}

/* ---- probes ---- */

static bool is_answered(const struct search *s)
{
	return s->own.nonce != 0 && s->peer.seen == s->own.nonce;
}

static void send_probe(const struct search *s, const struct search_context *c,
		       struct search_probe probe)
{
	assert(search_expects_packets(s));
	assert(probe.is_short || is_answered(s)); /* R1 */
	assert(reach_address_is_public(&probe.to) && probe.to.port != 0);
	probe.datagram = BYTES_OF(s->keys.own_probe);
	c->send(c->arg, &probe);
}

static void probe_known_ports(struct search *s, const struct search_context *c, bool is_short)
{
	const struct rendezvous_place *peer = &s->peer.place;

	if (c->now_ms < s->probe_at_ms)
		return;
	s->probe_at_ms = c->now_ms + (is_short ? SHORT_PROBE_MS : PROBE_MS);
	if (both_have_ipv6(s))
		send_probe(s, c, (struct search_probe){.to = peer->ipv6, .is_short = is_short});
	if (peer->ipv4.port != 0)
		send_probe(s, c, (struct search_probe){.to = peer->ipv4, .is_short = is_short});
}

/* Count probes against the budget, and return true if it is not overdrawn. */
static bool charge_port_probes(struct search *s, uint32_t count, uint64_t now_ms)
{
	return ratelimit_charge(&s->ports_budget_usec, count, PORT_PROBES_BURST,
				PORT_PROBES_PER_SECOND, now_ms * 1000) == 0;
}

static void open_ports(struct search *s, const struct search_context *c)
{
	const bool is_short = c->now_ms < s->ports_since_ms + OPEN_SHORT_MS;

	send_probe(s, c,
		   (struct search_probe){
			   .to = s->peer.place.ipv4, .is_short = is_short, .is_from_spares = true});
	(void)charge_port_probes(s, SEARCH_SPARE_SOCKETS, c->now_ms);
	s->ports_at_ms = c->now_ms + OPEN_ROUND_MS;
}

static void guess_ports(struct search *s, const struct search_context *c)
{
	struct search_probe probe = {.to = s->peer.place.ipv4};

	for (unsigned i = 0; i < GUESSES_PER_ROUND; i++) {
		probe.to.port = (uint16_t)(FIRST_GUESSED_PORT +
					   rng_below(c->rng, UINT16_MAX + 1 - FIRST_GUESSED_PORT));
		send_probe(s, c, probe);
	}
	s->guesses += GUESSES_PER_ROUND;
	(void)charge_port_probes(s, GUESSES_PER_ROUND, c->now_ms);
	s->ports_at_ms =
		s->guesses < SEARCH_GUESSES_MAX ? c->now_ms + GUESS_ROUND_MS : SEARCH_NEVER;
}

static bool may_start_port_search(struct search *s, const struct search_context *c)
{
	if (!c->may_search_ports)
		return false;
	if (both_have_ipv6(s) && c->now_ms < s->since_ms + IPV6_HEAD_START_MS)
		return false;
	return charge_port_probes(s, 0, c->now_ms); /* R4 */
}

/* Return the time of the next round. */
static uint64_t search_ports(struct search *s, const struct search_context *c)
{
	if (s->ports == SEARCH_PORTS_NONE && may_start_port_search(s, c)) {
		s->ports = port_search_role(s);
		s->ports_since_ms = s->ports_at_ms = c->now_ms;
		s->guesses = 0;
	}
	if (s->ports == SEARCH_PORTS_NONE)
		return SEARCH_NEVER;
	if (c->now_ms >= s->ports_at_ms && s->ports == SEARCH_PORTS_OPENING)
		open_ports(s, c);
	if (c->now_ms >= s->ports_at_ms && s->ports == SEARCH_PORTS_GUESSING)
		guess_ports(s, c);
	return s->ports_at_ms;
}

/* ---- states ---- */

/* Bring our record up to date with our addresses and the peer's nonce. */
static void update_record(struct search *s, const struct search_context *c)
{
	const bool is_new_call = s->own.nonce == 0 || !is_same_place(&s->own.place, &c->place);

	if (!is_new_call && s->own.seen == s->peer.nonce)
		return;
	if (is_new_call) { /* R2 */
		s->own.nonce = 1 + rng_below(c->rng, UINT64_MAX);
		s->own.place = c->place;
	}
	/* run_calling() opens the router before the caller can publish this. */
	s->own.seen = s->peer.nonce;
	s->probe_at_ms = c->now_ms;
	s->keys = rendezvous_keys(s->secret, s->is_leader, s->own.nonce, s->peer.nonce);
	s->edition++;
}

static uint64_t run_calling(struct search *s, const struct search_context *c)
{
	const bool has_address = reach_address_is_set(&c->place.ipv4);
	const uint64_t promising_until = s->since_ms + PROMISING_MS;
	const uint64_t deadline = s->since_ms + CALL_MS;
	uint64_t next = c->now_ms < promising_until ? promising_until : deadline;

	if (has_address)
		update_record(s, c);
	if (has_address && is_answered(s)) {
		enter(s, SEARCH_PUNCHING, c->now_ms);
		return c->now_ms;
	}
	if (has_address && s->peer.nonce != 0) {
		probe_known_ports(s, c, true);
		next = MIN(next, s->probe_at_ms);
	}
	if (c->now_ms < deadline)
		return next;
	rest(s, s->peer.nonce != 0 ? REACH_NO_ANSWER : REACH_NO_RECORD, c->now_ms);
	return c->now_ms;
}

static uint64_t punch_deadline(const struct search *s)
{
	if (s->ports != SEARCH_PORTS_NONE)
		return s->ports_since_ms + PORT_SEARCH_MS;
	if (port_search_role(s) != SEARCH_PORTS_NONE) /* It waits for its turn. */
		return s->since_ms + PORT_SEARCH_MS + PUNCH_MS;
	if (both_are_symmetric(s) && !both_have_ipv6(s))
		return s->since_ms;
	return s->since_ms + PUNCH_MS;
}

static uint64_t run_punching(struct search *s, const struct search_context *c)
{
	if (reach_address_is_set(&c->place.ipv4) && !is_same_place(&s->own.place, &c->place)) {
		call(s, c->now_ms);
		return c->now_ms;
	}
	if (c->now_ms >= punch_deadline(s)) {
		rest(s, both_are_symmetric(s) ? REACH_BOTH_SYMMETRIC : REACH_NO_PATH, c->now_ms);
		return c->now_ms;
	}
	probe_known_ports(s, c, false);
	const uint64_t next_round = search_ports(s, c);

	return MIN(MIN(next_round, s->probe_at_ms), punch_deadline(s));
}

static void start_over(struct search *s, uint64_t now_ms)
{
	s->failures = 0;
	call(s, now_ms);
}

static bool has_news(const struct search *s, const struct rendezvous_place *place)
{
	if (!reach_address_is_set(&place->ipv4))
		return false;
	if (s->own.nonce == 0 || s->own.seen != s->peer.nonce) /* The DHT was out of reach. */
		return true;
	return !is_same_network(&s->own.place, place);
}

static uint64_t run_resting(struct search *s, const struct search_context *c)
{
	if (has_news(s, &c->place) &&
	    ratelimit_take(&s->news_full_ms, MOVES_BURST, MOVE_MS, c->now_ms)) {
		start_over(s, c->now_ms);
		return c->now_ms;
	}
	if (c->now_ms >= s->retry_at_ms) {
		call(s, c->now_ms);
		return c->now_ms;
	}
	return c->now_ms < s->eager_until_ms ? MIN(s->eager_until_ms, s->retry_at_ms)
					     : s->retry_at_ms;
}

uint64_t search_run(struct search *s, const struct search_context *context)
{
	switch (s->state) {
	case SEARCH_CALLING:
		return run_calling(s, context);
	case SEARCH_PUNCHING:
		return run_punching(s, context);
	case SEARCH_RESTING:
		return run_resting(s, context);
	case SEARCH_CONNECTING:
	case SEARCH_CONNECTED:
		break;
	}
	return SEARCH_NEVER;
}

/* ---- events ---- */

void search_read(struct search *s, const struct rendezvous_record *record, uint64_t now_ms)
{
	const struct rendezvous_record before = s->peer;
	const bool was_answered = is_answered(s);

	assert(record->nonce != 0);
	if (record->nonce == before.nonce) {
		/* R2: only "seen" can be new.  An answer is never taken back. */
		s->peer.seen = was_answered ? before.seen : record->seen;
		/* Our router has closed since the call that is answered so late. */
		if (s->state == SEARCH_RESTING && !was_answered && is_answered(s))
			call(s, now_ms);
		return;
	}
	s->peer = *record;
	if (!is_same_network(&before.place, &record->place))
		s->failures = 0;
	if (s->state == SEARCH_CALLING || s->state == SEARCH_PUNCHING)
		enter(s, SEARCH_CALLING, now_ms); /* R3 */
	else
		call(s, now_ms);
}

void search_moved(struct search *s, uint64_t now_ms)
{
	if (search_has_tunnel(s))
		return;
	/* Without this call, search_run() still notices other addresses. */
	if (s->own.nonce == 0 || ratelimit_take(&s->moves_full_ms, MOVES_BURST, MOVE_MS, now_ms))
		start_over(s, now_ms);
}

void search_hurry(struct search *s, uint64_t now_ms)
{
	if (s->state != SEARCH_RESTING)
		return;
	if (s->outcome == REACH_NO_PATH)
		s->retry_at_ms = MIN(s->retry_at_ms, s->since_ms + CALL_MS);
	if (s->eager_until_ms == 0 || now_ms >= s->eager_until_ms + CALL_MS)
		s->eager_until_ms = now_ms + HURRY_MS;
}

void search_tunnel_started(struct search *s, uint64_t now_ms)
{
	assert(search_expects_packets(s));
	enter(s, SEARCH_CONNECTING, now_ms);
}

void search_tunnel_up(struct search *s, uint64_t now_ms)
{
	enter(s, SEARCH_CONNECTED, now_ms);
	s->failures = 0;
	s->moves_full_ms = s->news_full_ms = 0;
}

void search_tunnel_ended(struct search *s, uint64_t now_ms)
{
	assert(search_has_tunnel(s));
	if (s->state == SEARCH_CONNECTED)
		call(s, now_ms);
	else
		rest(s, REACH_NO_PATH, now_ms);
}

bool search_is_eager(const struct search *s, uint64_t now_ms)
{
	if (s->state == SEARCH_CALLING)
		return now_ms < s->since_ms + PROMISING_MS;
	if (s->state == SEARCH_RESTING)
		return now_ms < s->eager_until_ms;
	return s->state == SEARCH_PUNCHING;
}

bool search_is_unanswered(const struct search *s, uint64_t now_ms)
{
	if (s->state == SEARCH_CALLING)
		return now_ms >= s->since_ms + PROMISING_MS / 2;
	if (s->state != SEARCH_RESTING)
		return false;
	return s->outcome == REACH_NO_RECORD || s->outcome == REACH_NO_ANSWER;
}

enum reach_target_state search_report(const struct search *s, uint64_t now_ms)
{
	if (s->state == SEARCH_CONNECTED)
		return REACH_CONNECTED;
	if (s->state == SEARCH_RESTING)
		return s->outcome;
	/* A retry between the same two networks is not worth waiting for. */
	if (s->failures > 1 || (s->failures == 1 && s->outcome == REACH_BOTH_SYMMETRIC))
		return s->outcome;
	if (s->state != SEARCH_CALLING)
		return REACH_RECORD_SEEN;
	if (now_ms < s->since_ms + PROMISING_MS)
		return s->peer.nonce != 0 ? REACH_RECORD_SEEN : REACH_SEARCHING;
	return s->peer.nonce != 0 ? REACH_NO_ANSWER : REACH_NO_RECORD;
}
