/* SPDX-License-Identifier: MIT */
/* reach_address.h - UDP addresses of both families, and which of them a peer may send us to */
#ifndef REACH_ADDRESS_H
#define REACH_ADDRESS_H

#include "codec/reach_protocol.h"
#include "dht/endpoint.h"

struct reach_address reach_address_from_endpoint(struct endpoint endpoint);
/* Convert an address for which reach_address_is_ipv4() is true. */
struct endpoint reach_address_to_endpoint(const struct reach_address *address);

/* Return true unless the IP address is all zeros. */
bool reach_address_is_set(const struct reach_address *address);
bool reach_address_is_ipv4(const struct reach_address *address);
/* Return true for a public IPv4 address, and for global unicast IPv6 (2000::/3). */
bool reach_address_is_public(const struct reach_address *address);

bool reach_address_same_ip(const struct reach_address *a, const struct reach_address *b);
bool reach_address_equal(const struct reach_address *a, const struct reach_address *b);

#endif
