/* SPDX-License-Identifier: MIT */
/*
 * udp.h - the worker's UDP sockets
 *
 * A tunnel keeps its socket after the searches have moved on to a fresh one, so sockets are counted
 * references.  All sockets are in one set, which the event loop reads.
 */
#ifndef UDP_H
#define UDP_H

#include "reach/reach_address.h"

struct udp_socket {
	struct udp_socket *next;
	int fd;
	unsigned references;
	struct reach_address local; /* the IP address is unspecified for IPv4 */
};

struct udp_set {
	struct udp_socket *first;
};

/* Open a socket on a random port.  Returns NULL on failure. */
struct udp_socket *udp_open_ipv4(struct udp_set *set);
/* Do the same on the global IPv6 address that the kernel prefers.  Returns NULL if there is none.
 */
struct udp_socket *udp_open_ipv6(struct udp_set *set);

struct udp_socket *udp_ref(struct udp_socket *socket);
/* Drop a reference, unless *socket is NULL, and set *socket to NULL. */
void udp_unref(struct udp_socket **socket);
/* Close the sockets without references.  Until then, pointers to them stay valid. */
void udp_sweep(struct udp_set *set);

/* Return true if this computer has an IPv4 route towards the internet.  No packet is sent. */
bool udp_has_route(void);

/* Send a datagram, or drop it.  A ttl of 0 is the system's default. */
void udp_send(const struct udp_socket *socket, const struct reach_address *to,
	      struct bytes datagram, int ttl);

/* Receive a datagram into a buffer.  Returns false if none is waiting.  A datagram that does not
 * fit is returned as empty. */
bool udp_receive(const struct udp_socket *socket, uint8_t *buffer, size_t size, struct bytes *ret,
		 struct reach_address *ret_from);

#endif
