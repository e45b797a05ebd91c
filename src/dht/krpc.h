/* SPDX-License-Identifier: MIT */
/* krpc.h - the queries that the client sends, and their replies (BEP 5, 42, 43 and 44) */
#ifndef KRPC_H
#define KRPC_H

#include "dht/bep44.h"

#define KRPC_NODE_LEN (DHT_ID_LEN + ENDPOINT_LEN)
#define KRPC_NODES_MAX 16 /* further nodes of one reply are ignored */
#define KRPC_TOKEN_MAX 40

struct krpc_node {
	struct dht_id id;
	struct endpoint endpoint;
};

/* A node's permission to store something there. */
struct krpc_token {
	uint8_t len; /* 0: none */
	uint8_t b[KRPC_TOKEN_MAX];
};

enum krpc_method { KRPC_PING, KRPC_FIND_NODE, KRPC_GET_PEERS, KRPC_ANNOUNCE, KRPC_GET, KRPC_PUT };

struct krpc_query {
	enum krpc_method method;
	struct dht_id target; /* except for KRPC_PING and KRPC_PUT */
	const struct krpc_token *token; /* for KRPC_ANNOUNCE and KRPC_PUT */
	const struct device_id *key; /* for KRPC_PUT */
	/* For KRPC_PUT, the item to store.  For KRPC_GET, NULL or the newest item that we have. */
	const struct bep44_item *item;
};

/* Optional parts that are missing or unusable are zero. */
struct krpc_reply {
	uint32_t transaction;
	bool is_error; /* only transaction and seen_as are set */
	struct dht_id id;
	struct endpoint seen_as; /* our address, as the node reports it */
	struct endpoint peer; /* the first result of KRPC_GET_PEERS */
	struct krpc_token token;
	size_t node_count;
	struct krpc_node nodes[KRPC_NODES_MAX]; /* all satisfy endpoint_may_be_node() */
	struct bep44_item item; /* its signature is not yet checked */
};

/* Encode a query, marked as coming from a read-only node.  The result points into the buffer. */
struct bytes krpc_encode(const struct krpc_query *query, const struct dht_id *sender,
			 uint32_t transaction, uint8_t buffer[DHT_DATAGRAM_MAX]);

/* Decode a response or an error.  Return false for any other datagram, including queries. */
bool krpc_decode(struct bytes datagram, struct krpc_reply *reply) MUST_USE;

struct krpc_node krpc_node_decode(const uint8_t from[KRPC_NODE_LEN]);
void krpc_node_encode(const struct krpc_node *node, uint8_t to[KRPC_NODE_LEN]);

/* Return true if id a is closer to the target than id b, by the XOR metric. */
bool krpc_is_closer(const struct dht_id *a, const struct dht_id *b, const struct dht_id *target);

#endif
