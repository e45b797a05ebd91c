/* SPDX-License-Identifier: MIT */
/*
 * uplink.h - this computer's access to the internet, which all targets share
 *
 * It has the DHT client, the nodes to start from, and the sockets whose addresses are published.
 */
#ifndef UPLINK_H
#define UPLINK_H

#include "base/rng.h"
#include "dht/dht.h"
#include "reach/rendezvous.h"
#include "reach/udp.h"

struct uplink {
	struct rng rng;
	struct dht *dht;
	struct udp_set sockets;
	struct udp_socket *punch, *lookup, *ipv6; /* each may be NULL */
	struct reach_address mapped; /* the worker sets this */
	bool has_route;
	uint64_t check_route_at_ms;

	int resolver_fd;
	bool is_resolving, has_resolving_failed;
	uint64_t resolve_at_ms;

	int nodes_fd; /* of the file of remembered nodes, or -1 */
	struct hash list_hash; /* of the first nodes from which those were learnt */
	uint64_t save_at_ms;
};

/* Open the file of nodes in the working directory, and start the resolver for a list of first
 * nodes. This opens no UDP socket.  The struct must not move afterwards.  Returns false on failure.
 */
bool uplink_init(struct uplink *u, const char *first_nodes);

/* Replace the sockets.  A router may have given their ports away, or the network has changed. */
void uplink_renew(struct uplink *u, uint64_t now_ms);
/* Do that, and forget all failures, because the network has changed. */
void uplink_moved(struct uplink *u, uint64_t now_ms);

/* Return true if a route has appeared, which counts as a move. */
bool uplink_has_new_route(struct uplink *u, uint64_t now_ms);

/* Send what is due, and return when to call again.  is_used says whether a mailbox is polled. */
uint64_t uplink_run(struct uplink *u, bool is_used, uint64_t now_ms);

/* Pass a datagram to the DHT client. */
void uplink_receive(struct uplink *u, const struct udp_socket *socket,
		    const struct reach_address *from, struct bytes datagram, uint64_t now_ms);

/* Read from resolver_fd.  Returns false if the resolver has ended. */
bool uplink_read_resolver(struct uplink *u, uint64_t now_ms);

struct rendezvous_place uplink_place(const struct uplink *u);
enum reach_dht_state uplink_state(const struct uplink *u, bool is_used);

#endif
