// SPDX-License-Identifier: MIT
/* outside.c - see outside.h */
#include "dht/outside.h"

#define AGREEING_MIN 2 /* one node alone decides nothing */

enum spread {
	SPREAD_UNCLEAR, /* too few values, or a change is under way */
	SPREAD_MAJORITY,
	SPREAD_SCATTERED, /* no value has more than a third */
};

static enum spread tally(const uint32_t *values, size_t count, uint32_t *most_common)
{
	size_t most = 0;

	for (size_t i = 0; i < count; i++) {
		size_t equal = 0;

		for (size_t k = 0; k < count; k++)
			equal += values[k] == values[i];
		if (equal > most) {
			most = equal;
			*most_common = values[i];
		}
	}
	if (most >= AGREEING_MIN && 2 * most > count)
		return SPREAD_MAJORITY;
	if (most > 0 && 3 * most <= count)
		return SPREAD_SCATTERED;
	return SPREAD_UNCLEAR;
}

static void conclude(struct outside *outside, enum dht_nat nat, uint32_t ip, uint32_t port)
{
	outside->nat = nat;
	outside->endpoint = (struct endpoint){ip, (uint16_t)port};
}

static void decide(struct outside *outside)
{
	uint32_t values[OUTSIDE_VOTES] = {0};
	uint32_t ip = 0;
	uint32_t port = 0;
	size_t count = 0;

	for (size_t i = 0; i < outside->count; i++)
		values[i] = outside->votes[i].seen_as.ip;
	const enum spread addresses = tally(values, outside->count, &ip);

	/* A carrier with a pool of addresses gives each destination another one.  Stay with one of
	 * them, because each change makes the caller publish again. */
	if (addresses == SPREAD_SCATTERED && outside->count == OUTSIDE_VOTES &&
	    outside->nat != DHT_NAT_SYMMETRIC)
		conclude(outside, DHT_NAT_SYMMETRIC, ip, 0);
	if (addresses != SPREAD_MAJORITY)
		return;

	for (size_t i = 0; i < outside->count; i++)
		if (outside->votes[i].seen_as.ip == ip)
			values[count++] = outside->votes[i].seen_as.port;
	const enum spread ports = tally(values, count, &port);

	if (ports == SPREAD_MAJORITY)
		conclude(outside, DHT_NAT_CONE, ip, port);
	if (ports == SPREAD_SCATTERED)
		conclude(outside, DHT_NAT_SYMMETRIC, ip, 0);
}

void outside_vote(struct outside *outside, struct endpoint node, struct endpoint seen_as)
{
	size_t kept = 0;

	for (size_t i = 0; i < outside->count; i++)
		if (!endpoint_same_network(outside->votes[i].node, node))
			outside->votes[kept++] = outside->votes[i];
	if (kept == OUTSIDE_VOTES) {
		kept--;
		memmove(outside->votes, outside->votes + 1, kept * sizeof(outside->votes[0]));
	}
	outside->votes[kept] = (struct outside_vote){node, seen_as};
	outside->count = kept + 1;
	decide(outside);
}

bool outside_explains(const struct outside *outside, struct endpoint seen_as)
{
	if (outside->nat == DHT_NAT_SYMMETRIC)
		return seen_as.ip == outside->endpoint.ip;
	return outside->nat == DHT_NAT_CONE && endpoint_equal(seen_as, outside->endpoint);
}
