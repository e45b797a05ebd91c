/* SPDX-License-Identifier: MIT */
/*
 * lookup.h - an iterative search for the nodes closest to a target (Kademlia, section 2.3)
 *
 * A look-up asks the closest candidates with "get", and adds the nodes that they name.  It ends
 * when the closest LOOKUP_WIDTH have all answered, not counting those that are slow, have failed,
 * or cannot store items.  Whatever the replies say, it ends after LOOKUP_QUERIES_MAX queries, and
 * asks one node in each /24.
 */
#ifndef LOOKUP_H
#define LOOKUP_H

#include "dht/queries.h"

#define LOOKUP_WIDTH 8
#define LOOKUP_QUERIES_MAX 120
#define LOOKUP_CANDIDATES_MAX 96

enum candidate_state {
	CANDIDATE_NEW,
	CANDIDATE_ASKED,
	CANDIDATE_NAMED_NOBODY, /* it answered without nodes, as some do when they have the item */
	CANDIDATE_ASKED_FOR_NODES,
	CANDIDATE_DONE,
};

struct candidate {
	struct krpc_node node;
	enum candidate_state state;
	bool is_trusted; /* it was a result before, so it is asked without waiting for its turn */
	uint64_t slow_ms; /* while it is asked: when to stop waiting for it */
	struct krpc_token token; /* only a node that gave one can be a result */
};

struct lookup {
	struct dht_id target;
	unsigned queries_sent;
	size_t count;
	struct candidate at[LOOKUP_CANDIDATES_MAX]; /* the closest first */
};

void lookup_start(struct lookup *lookup, const struct dht_id *target);
void lookup_add(struct lookup *lookup, const struct krpc_node *node, bool is_trusted);

/* Send the queries that are due, and lower *deadline_ms.  Return true if the look-up has ended. */
bool lookup_run(struct lookup *lookup, struct queries *queries, uint64_t now_ms,
		uint64_t *deadline_ms);

/* Take the reply to one of the look-up's queries, or NULL for a timeout. */
void lookup_reply(struct lookup *lookup, const struct query *query, const struct krpc_reply *reply);

/* List the closest nodes that can store items.  Return their number. */
size_t lookup_results(const struct lookup *lookup, const struct candidate *ret[LOOKUP_WIDTH]);

#endif
