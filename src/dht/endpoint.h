/* SPDX-License-Identifier: MIT */
/* endpoint.h - an IPv4 address and UDP port, and which of them strangers may send us to */
#ifndef ENDPOINT_H
#define ENDPOINT_H

#include "base/bytes.h"

#define ENDPOINT_LEN 6 /* the compact form of BEP 5 */

/* Both fields are in host byte order. */
struct endpoint {
	uint32_t ip;
	uint16_t port;
};

static inline bool endpoint_equal(struct endpoint a, struct endpoint b)
{
	return a.ip == b.ip && a.port == b.port;
}

/* Return true if two endpoints are in one /24.  Such nodes count as one, which makes it expensive
 * to outnumber honest nodes. */
static inline bool endpoint_same_network(struct endpoint a, struct endpoint b)
{
	return a.ip >> 8 == b.ip >> 8;
}

struct endpoint endpoint_decode(const uint8_t from[ENDPOINT_LEN]);
void endpoint_encode(struct endpoint endpoint, uint8_t to[ENDPOINT_LEN]);

/* Return false for private, shared (100.64/10), loopback, link-local, multicast and reserved
 * addresses. */
bool endpoint_ip_is_public(uint32_t ip);

/* Return true if a node that a stranger named may be queried: its address is public, and its port
 * is not that of a system service such as DNS. */
bool endpoint_may_be_node(struct endpoint endpoint);

#endif
