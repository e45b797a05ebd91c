/* SPDX-License-Identifier: MIT */
/*
 * queries.h - queries in flight, and every limit on sending them
 *
 * A reply counts once, and only if its transaction id, sender and socket match a query.  Nothing is
 * ever sent in answer to a datagram.
 */
#ifndef QUERIES_H
#define QUERIES_H

#include "base/rng.h"
#include "dht/krpc.h"

#define QUERIES_MAX 96
#define QUERIES_TIMEOUT_MS 3000

/* libtorrent bans an address for five minutes after 50 queries in ten seconds.  This limit allows
 * 20, because the devices of a home share one address. */
#define QUERIES_NODE_BURST 10
#define QUERIES_NODE_INTERVAL_MS 1000
/* Each new destination also takes an entry in the router's table. */
#define QUERIES_TOTAL_BURST 128
#define QUERIES_TOTAL_INTERVAL_MS 40
#define QUERIES_NODES_TRACKED 128

/* The module that gets the reply. */
enum query_purpose { FOR_BOOTSTRAP, FOR_SURVEY, FOR_LOOKUP, FOR_MAILBOX };

struct query {
	enum query_purpose purpose;
	void *owner; /* NULL after queries_disown() */
	enum dht_socket socket;
	struct endpoint to;
	struct dht_id target, id; /* FOR_LOOKUP; id is the one under which the node is known */

	/* Set by queries_send(). */
	enum krpc_method method;
	int64_t seq; /* of the item in a KRPC_PUT */
	uint32_t transaction;
	uint64_t number; /* counts the queries sent */
	uint64_t expires_ms;
};

struct queries {
	void (*send)(void *arg, enum dht_socket socket, struct endpoint to, struct bytes datagram);
	void *arg;
	struct rng *rng;
	struct dht_id own_id;

	size_t count;
	struct query at[QUERIES_MAX];

	struct node_limit {
		uint32_t ip;
		uint64_t full_ms;
	} node_limits[QUERIES_NODES_TRACKED];
	uint64_t total_full_ms;
	uint64_t retry_ms; /* when to try again after the last refusal */

	uint64_t sent, replies;
	uint64_t sent_at_last_reply;
	unsigned unanswered; /* queries that were sent after the last reply, and have expired */
};

/* Forget the queries in flight, and choose a new id.  The limits stay. */
void queries_restart(struct queries *queries);

/* Send a query.  Return false if a limit forbids it now; queries_deadline() then covers a retry. */
bool queries_send(struct queries *queries, struct query query, const struct krpc_query *message,
		  uint64_t now_ms) MUST_USE;

/* Remove the query that a reply answers.  key has the socket, sender and transaction id.  Return
 * false if there is none. */
bool queries_match(struct queries *queries, struct query *key);

/* Remove one query that has timed out.  Return false if there is none. */
bool queries_expire(struct queries *queries, struct query *ret, uint64_t now_ms);

void queries_disown(struct queries *queries, const void *owner);

/* Return the time of the next timeout or retry, or DHT_NEVER. */
uint64_t queries_deadline(const struct queries *queries, uint64_t now_ms);

#endif
