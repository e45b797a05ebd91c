/* SPDX-License-Identifier: MIT */
/* dht_types.h - the limits and types that dht.h shares with the modules below it */
#ifndef DHT_TYPES_H
#define DHT_TYPES_H

#include "dht/endpoint.h"

#define DHT_KEY_LEN 32
#define DHT_ID_LEN 20
#define DHT_VALUE_MAX 512
#define DHT_MAILBOXES_MAX 512
#define DHT_FIRST_NODES_MAX 16
#define DHT_DATAGRAM_MAX 1500 /* longer datagrams are neither sent nor accepted */
#define DHT_SAVED_MAX 2048
#define DHT_IDLE_POLL_MS 2500
/* Between two attempts while nothing answers.  It does not grow, because no event shows that the
 * user has passed a login page. */
#define DHT_RETRY_MS 8000
#define DHT_NEVER UINT64_MAX

/* A point in the key space: the id of a node, or the target of a look-up. */
struct dht_id {
	uint8_t b[DHT_ID_LEN];
};

enum dht_socket {
	/* The socket that punches holes.  Polls use it, which reveals its mapping and keeps it. */
	DHT_SOCKET_PUNCH,
	/* Any other socket, for look-ups and writes: nodes pass a writer's address on. */
	DHT_SOCKET_LOOKUP,
};

enum dht_nat {
	DHT_NAT_UNKNOWN, /* too few nodes have reported the outside address */
	DHT_NAT_CONE, /* all destinations see the same port; also without any NAT */
	DHT_NAT_SYMMETRIC, /* each destination sees another port */
};

struct dht_mailbox_facts {
	unsigned nodes; /* nodes that are responsible for the mailbox, and answer */
	unsigned copies; /* of those, how many confirmed the value of the last dht_write() */
};

struct dht_mailbox;

struct dht_mailbox_facts dht_mailbox_facts(const struct dht_mailbox *mailbox);

#endif
