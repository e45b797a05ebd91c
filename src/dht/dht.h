/* SPDX-License-Identifier: MIT */
/*
 * dht.h - mailboxes in the BitTorrent DHT
 *
 * A mailbox is a mutable item of BEP 44: a short value, signed with an Ed25519 key and stored on
 * the eight nodes closest to the hash of that key.  This client writes and watches mailboxes, and
 * learns from the replies how the NAT maps its socket.  It answers nobody, and uses only IPv4.
 *
 * The client is a state machine without sockets, clocks or threads, and allocates only in
 * dht_new().  The caller owns two UDP sockets, passes their datagrams to dht_receive(), and calls
 * dht_run() after any other call and at the time that it last returned.  Only dht_run() sends.
 * Times are milliseconds of a monotonic clock.
 *
 * The client is silent unless a mailbox is written or polled.
 */
#ifndef DHT_H
#define DHT_H

#include "base/err.h"
#include "dht/dht_types.h"

struct dht;

struct dht_callbacks {
	/* Send a datagram, or drop it.  This must not call the client. */
	void (*send)(void *arg, enum dht_socket socket, struct endpoint to, struct bytes datagram);
	/* Take a watched mailbox's value, which has a valid signature, is newer than the last one,
	 * and differs from it.  tag is that of dht_watch().  This may call any function except
	 * dht_free().  The value is valid until it returns. */
	void (*value)(void *arg, void *tag, struct bytes value);
	/* Return the SHA-1 of a key, near which its items are stored. */
	struct dht_id (*sha1)(const uint8_t key[DHT_KEY_LEN]);
	void *arg;
};

/* Create a client.  seed is 32 random bytes.  Return NULL without memory. */
struct dht *dht_new(const struct dht_callbacks *callbacks, const uint8_t seed[32]);
void dht_free(struct dht *dht);

/* Send the queries that are due, and return when to call again, or DHT_NEVER. */
uint64_t dht_run(struct dht *dht, uint64_t now_ms);

/* Take any datagram.  Return true if it was the reply to a query; others have no effect. */
bool dht_receive(struct dht *dht, enum dht_socket socket, struct endpoint from,
		 struct bytes datagram, uint64_t now_ms);

/* Forget the outside address and all failures, and try again at once.  Call this after a change of
 * network, after waking, and after replacing DHT_SOCKET_PUNCH. */
void dht_network_changed(struct dht *dht, uint64_t now_ms);

/* ---- nodes ---- */

/* Set the bootstrap nodes, which are asked only if no remembered node answers.  They may have
 * private addresses.  Those beyond DHT_FIRST_NODES_MAX are ignored. */
void dht_set_first_nodes(struct dht *dht, const struct endpoint *nodes, size_t count);

/* Write the nodes that have answered to a buffer, for dht_load().  Return the length. */
size_t dht_save(const struct dht *dht, uint8_t saved[DHT_SAVED_MAX]);

/* Remember the nodes of an earlier dht_save().  Return ERR_MALFORMED for anything else. */
enum err dht_load(struct dht *dht, struct bytes saved) MUST_USE;

/* ---- mailboxes ---- */

/* Derive the public key under which dht_open() with that seed writes. */
void dht_public_key(const uint8_t seed[DHT_KEY_LEN], uint8_t key[DHT_KEY_LEN]);

/* Open a mailbox for reading, and poll it as dht_set_interval() describes.  Return NULL if
 * DHT_MAILBOXES_MAX are open. */
struct dht_mailbox *dht_watch(struct dht *dht, const uint8_t key[DHT_KEY_LEN], uint32_t interval_ms,
			      void *tag);

/*
 * Set the time between two polls of a watched mailbox.  Each poll asks the next of its nodes.  0
 * stops the polls, but keeps the nodes.
 *
 * An interval below DHT_IDLE_POLL_MS means that somebody waits.  A change to one asks all nodes at
 * once, and repeats the look-up a few times.
 */
void dht_set_interval(struct dht *dht, struct dht_mailbox *mailbox, uint32_t interval_ms);

/* Open a mailbox for writing.  Return NULL if DHT_MAILBOXES_MAX are open. */
struct dht_mailbox *dht_open(struct dht *dht, const uint8_t seed[DHT_KEY_LEN]);

/*
 * Store a value of 1 to DHT_VALUE_MAX bytes now, and again every half hour.  An empty
 * value stops the repetition, but keeps the nodes.
 *
 * The sequence number exceeds all that the nodes hold, and is at least min_seq.  Pass the Unix time
 * in seconds, so that it also exceeds a number that only a reader remembers.
 */
void dht_write(struct dht *dht, struct dht_mailbox *mailbox, struct bytes value, int64_t min_seq);

/* Close a mailbox of either kind, or NULL.  Its value stays in the DHT for about two hours. */
void dht_close(struct dht *dht, struct dht_mailbox *mailbox);

/* ---- facts: read them after dht_run() ---- */

enum dht_health {
	DHT_UNTRIED, /* nothing was asked on this network yet, or the first answer is still due */
	DHT_WORKING,
	DHT_NO_NODES, /* there is nobody to ask: no remembered node and no bootstrap node */
	DHT_SILENT, /* no node answers: UDP is blocked, or the network is down */
};

struct dht_facts {
	enum dht_health health;
	/* No remembered node answers.  Resolve the bootstrap hosts, for dht_set_first_nodes(). */
	bool needs_first_nodes;
	enum dht_nat nat;
	/* DHT_SOCKET_PUNCH as others see it.  The address is 0 while nat is DHT_NAT_UNKNOWN, and
	 * the port is 0 unless it is DHT_NAT_CONE. */
	struct endpoint outside;
	uint64_t replies; /* since dht_new() */
};

struct dht_facts dht_facts(const struct dht *dht);

#endif
