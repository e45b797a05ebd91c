/* SPDX-License-Identifier: MIT */
/*
 * tunnel.h - a QUIC connection on one UDP path, whose streams are joined to the daemon's sockets
 *
 * The leader is the client.  TLS uses a pre-shared key, and no certificate.  The path never
 * changes: if a tunnel stops working, a new search finds the next path.
 *
 * Call tunnel_run() after any other call, after an event on a stream's socket, and at the time that
 * it last returned.  Times are microseconds of a monotonic clock.
 */
#ifndef TUNNEL_H
#define TUNNEL_H

#include "reach/rendezvous.h"
#include "reach/tunnel_stream.h"
#include "reach/udp.h"

enum tunnel_state {
	TUNNEL_HANDSHAKE,
	TUNNEL_UP,
	TUNNEL_STALLED, /* It was up, but an answer is overdue. */
	TUNNEL_SILENT, /* It has been stalled so long that another path should be sought. */
	TUNNEL_ENDED,
};

struct tunnel_path {
	struct udp_socket *socket;
	struct reach_address peer;
};

struct tunnel;

/* Prepare the TLS library, before the process is confined.  Returns false on failure. */
bool tunnel_init_library(void);

/* Start a tunnel as the client.  Returns NULL on failure. */
struct tunnel *tunnel_connect(const struct tunnel_path *path, const struct rendezvous_keys *keys,
			      uint64_t now_usec);
/* Start a tunnel as the server.  Returns NULL unless packet is a valid first packet. */
struct tunnel *tunnel_accept(const struct tunnel_path *path, const struct rendezvous_keys *keys,
			     struct bytes packet, uint64_t now_usec);
/* Tell the peer unless the tunnel has ended, and close all sockets of streams.  Accepts NULL. */
void tunnel_free(struct tunnel *tunnel, uint64_t now_usec);

enum tunnel_state tunnel_state(const struct tunnel *tunnel);
const struct tunnel_path *tunnel_path(const struct tunnel *tunnel);
/* Return the list of streams.  The caller polls their sockets. */
struct tunnel_stream *tunnel_streams(const struct tunnel *tunnel);

/* Return true if a datagram has the tag of this tunnel. */
bool tunnel_owns(const struct tunnel *tunnel, struct bytes datagram);
/* Take a packet.  It is ignored unless it came by the tunnel's path. */
void tunnel_receive(struct tunnel *tunnel, const struct tunnel_path *path, struct bytes packet,
		    uint64_t now_usec);

/* Move data, send the packets that are due, and return when to call again. */
uint64_t tunnel_run(struct tunnel *tunnel, uint64_t now_usec);

/* Join a socket to a new stream, or close it if that is impossible. */
void tunnel_open_stream(struct tunnel *tunnel, int take_fd);
/* Return true once for each stream that the peer has opened. */
bool tunnel_next_incoming(struct tunnel *tunnel);
/* Join a socket to the oldest such stream, or close it if there is none. */
void tunnel_accept_stream(struct tunnel *tunnel, int take_fd);

/* Test the path now, and end soon if it does not work. */
void tunnel_doubt(struct tunnel *tunnel, uint64_t now_usec);
/* Refuse new streams from now on, and end after the open ones; or cancel that. */
void tunnel_set_draining(struct tunnel *tunnel, bool is_draining);

#endif
