/* SPDX-License-Identifier: MIT */
/*
 * outside.h - the outside address and the kind of NAT, by a vote of the nodes
 *
 * Each node has one vote, and only the latest votes count.  A zeroed struct knows nothing.
 */
#ifndef OUTSIDE_H
#define OUTSIDE_H

#include "dht/dht_types.h"

#define OUTSIDE_VOTES 6

struct outside {
	enum dht_nat nat;
	struct endpoint endpoint; /* see struct dht_facts */
	size_t count;
	struct outside_vote {
		struct endpoint node, seen_as;
	} votes[OUTSIDE_VOTES]; /* the oldest first */
};

/* Count a vote.  The result changes only if the votes clearly show another one. */
void outside_vote(struct outside *outside, struct endpoint node, struct endpoint seen_as);

/* Return true if there is a result, and a node's report agrees with it. */
bool outside_explains(const struct outside *outside, struct endpoint seen_as);

#endif
