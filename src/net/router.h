/* SPDX-License-Identifier: MIT */
/*
 * router.h - requests to the default gateway, which is not trusted
 *
 * All port mapping protocols use router_ask(), so no reply can direct a request to another host.
 */
#ifndef ROUTER_H
#define ROUTER_H

#include "base/bytes.h"
#include "os/nets.h"

#define SSDP_PORT 1900
#define LEASE_PERMANENT UINT32_MAX /* as the seconds of a lease that may never end */

struct router {
	union nets_addr gateway, own; /* with port 0 */
	int cancel_fd; /* every wait ends when it is readable */
};

/* A forwarded TCP port: the request, and after success what the router has granted. */
struct lease {
	struct in6_addr address; /* external; IPv4 is mapped into IPv6 */
	uint32_t seconds; /* 0 asks to remove the mapping */
	uint16_t internal, external;
	uint8_t nonce[12]; /* PCP needs the same one to renew or remove a mapping */
};

/* A later result tells the user more than an earlier one.  ABSENT: there is nothing to remove. */
enum router_result { ROUTER_SILENT, ROUTER_ABSENT, ROUTER_REFUSED, ROUTER_NO_ADDRESS, ROUTER_DONE };

/* Send a request by SOCK_DGRAM or SOCK_STREAM, and wait a few seconds.  Returns the length of the
 * reply, which is cut off at size, or 0. */
size_t router_ask(const struct router *r, int type, uint16_t port, struct bytes request,
		  void *reply, size_t size);

/* Create, renew or remove a mapping.  *lease is valid afterwards only with ROUTER_DONE. */
enum router_result pcp_map(const struct router *r, struct lease *lease);
enum router_result pcp_map_natpmp(const struct router *r, struct lease *lease);
enum router_result upnp_map(const struct router *r, struct lease *lease);

static inline struct in6_addr router_map_ipv4(const void *ipv4)
{
	struct in6_addr mapped = {.s6_addr = {[10] = 0xff, 0xff}};

	memcpy(mapped.s6_addr + 12, ipv4, 4);
	return mapped;
}

#endif
