/* SPDX-License-Identifier: MIT */
/*
 * fake_dht.h - a DHT in memory, with simulated time, and clients behind NATs
 *
 * It asserts the rules that a client must always keep: no query to a private address, the read-only
 * flag, no "put" from the punching socket, and libtorrent's rate limit.
 */
#ifndef FAKE_DHT_H
#define FAKE_DHT_H

#include "dht/dht.h"
#include "dht/krpc.h"

#define FAKE_NODES_MAX 1000
#define FAKE_CLIENTS_MAX 3
#define FAKE_ITEMS_MAX 2
#define FAKE_NODE_PORT 6881

enum fake_manner {
	FAKE_HONEST, /* like libtorrent */
	FAKE_TERSE, /* like bittorrent-dht: no "ip", no nodes beside an item, no equal "seq" */
	FAKE_DEAD,
	FAKE_FORGOTTEN, /* dead, and no longer named by others */
	FAKE_NO_BEP44,
	FAKE_REFUSES_PUT,
	FAKE_WRONG_ADDRESS, /* reports another address each time */
	FAKE_FORGES, /* changes the item's value, and raises its sequence number */
	FAKE_NAMES_PRIVATE, /* names only private addresses and low ports */
	FAKE_NEW_ID, /* has another id than the one under which others name it */
	FAKE_INVENTS_ID, /* answers with an id next to the target, and stores nothing */
	FAKE_ENDLESS, /* names ever closer nodes, which do the same */
};

struct fake_node {
	struct krpc_node node;
	enum fake_manner manner;
	unsigned queries;
	uint64_t window_ms;
	unsigned in_window;
	struct fake_item {
		struct dht_id target;
		struct bep44_item item;
	} items[FAKE_ITEMS_MAX];
};

struct fake_client {
	struct dht *dht;
	uint32_t ip;
	bool is_symmetric;
	bool is_blocked;
	uint64_t bytes; /* in both directions, with headers */
	unsigned sent, puts, announcements;
	unsigned values; /* calls of the callback */
	char value[DHT_VALUE_MAX + 1];
	struct dht_mailbox *close_on_value;
	uint8_t last_reply[DHT_DATAGRAM_MAX]; /* also if is_blocked dropped it */
	size_t last_reply_len;
	struct endpoint last_sender;
	enum dht_socket last_socket;
};

struct fake_dht {
	uint64_t now_ms;
	uint32_t round_trip_ms;
	size_t node_count, client_count;
	struct fake_node nodes[FAKE_NODES_MAX];
	struct fake_node router; /* the bootstrap node, which no other node knows */
	struct fake_client clients[FAKE_CLIENTS_MAX];
};

extern struct fake_dht fake;

/* Free all clients, and start again with that many honest nodes. */
void fake_dht_reset(size_t nodes);

/* Give a manner to every n-th node. */
void fake_dht_set_manner(enum fake_manner manner, size_t every);

/* Add a client that knows the bootstrap node. */
struct fake_client *fake_dht_add_client(void);

/* The port under which a cone NAT shows a socket. */
uint16_t fake_dht_port(enum dht_socket socket);

/* Return the node with that rank by distance from a key's target, counting from 0. */
struct fake_node *fake_dht_closest(const uint8_t key[DHT_KEY_LEN], size_t rank);

void fake_dht_run(uint64_t duration_ms);

#endif
