// SPDX-License-Identifier: MIT
/* pcp.c - map a port by PCP (RFC 6887), or by its predecessor NAT-PMP (RFC 6886) */
#include "net/router.h"

#define PCP_PORT 5351
#define RESPONSE 0x80 /* in an opcode */

enum { PCP_VERSION = 2, PCP_MAP = 1, PCP_NETWORK_FAILURE = 7, PCP_NO_RESOURCES = 8 };
enum { NATPMP_ADDRESS = 0, NATPMP_MAP_TCP = 2, NATPMP_NETWORK_FAILURE = 3 };

struct pcp_packet { /* RFC 6887, sections 7.1, 7.2 and 11.1 */
	uint8_t version, opcode, reserved, result;
	uint32_t seconds;
	struct in6_addr client; /* only in a request */
	uint8_t nonce[12], protocol, reserved_too[3];
	uint16_t internal, external;
	struct in6_addr address;
};
static_assert(sizeof(struct pcp_packet) == 60, "the packet has no padding");

struct natpmp_mapping { /* RFC 6886, section 3.3 */
	uint16_t internal, external;
	uint32_t seconds;
};

static bool answers(const struct pcp_packet *reply, const struct pcp_packet *request)
{
	if (reply->version != PCP_VERSION) /* The router may know only NAT-PMP. */
		return false;
	if (reply->opcode != (RESPONSE | PCP_MAP))
		return false;
	if (memcmp(reply->nonce, request->nonce, sizeof(reply->nonce)) != 0) /* another client's */
		return false;
	return reply->protocol == request->protocol && reply->internal == request->internal;
}

enum router_result pcp_map(const struct router *r, struct lease *lease)
{
	struct pcp_packet reply;
	struct pcp_packet request = {.version = PCP_VERSION,
				     .opcode = PCP_MAP,
				     .seconds = htonl(lease->seconds),
				     .client = r->own.six.sin6_addr,
				     .protocol = IPPROTO_TCP,
				     .internal = htons(lease->internal),
				     .external = htons(lease->seconds ? lease->external : 0)};

	memcpy(request.nonce, lease->nonce, sizeof(request.nonce));
	if (r->own.any.sa_family == AF_INET) {
		request.client = router_map_ipv4(&r->own.four.sin_addr);
		request.address = router_map_ipv4(&(in_addr_t){INADDR_ANY});
	}
	const struct bytes packet = {(const uint8_t *)&request, sizeof(request)};

	if (router_ask(r, SOCK_DGRAM, PCP_PORT, packet, &reply, sizeof(reply)) < sizeof(reply))
		return ROUTER_SILENT;
	if (!answers(&reply, &request))
		return ROUTER_SILENT;
	if (reply.result == PCP_NO_RESOURCES && !lease->seconds) /* miniupnpd's "no such mapping" */
		return ROUTER_ABSENT;
	if (reply.result)
		return reply.result == PCP_NETWORK_FAILURE ? ROUTER_NO_ADDRESS : ROUTER_REFUSED;
	lease->address = reply.address;
	lease->external = ntohs(reply.external);
	lease->seconds = ntohl(reply.seconds);
	return ROUTER_DONE;
}

/* Copy the body of the reply, which follows its version, opcode, result and epoch, to ret. */
static enum router_result natpmp_ask(const struct router *r, struct bytes request, void *ret,
				     size_t size)
{
	uint8_t reply[8 + sizeof(struct natpmp_mapping)];

	assert(8 + size <= sizeof(reply));
	if (router_ask(r, SOCK_DGRAM, PCP_PORT, request, reply, sizeof(reply)) < 8 + size ||
	    reply[0] != 0 || reply[1] != (RESPONSE | request.at[1]))
		return ROUTER_SILENT;
	if (reply[2] || reply[3])
		return reply[3] == NATPMP_NETWORK_FAILURE ? ROUTER_NO_ADDRESS : ROUTER_REFUSED;
	memcpy(ret, reply + 8, size);
	return ROUTER_DONE;
}

enum router_result pcp_map_natpmp(const struct router *r, struct lease *lease)
{
	static const uint8_t query[] = {0, NATPMP_ADDRESS};
	struct natpmp_mapping m = {htons(lease->internal),
				   htons(lease->seconds ? lease->external : 0),
				   htonl(lease->seconds)};
	uint8_t request[4 + sizeof(m)] = {0, NATPMP_MAP_TCP}, ipv4[4] = {0};
	enum router_result result =
		lease->seconds ? natpmp_ask(r, BYTES_OF(query), ipv4, sizeof(ipv4)) : ROUTER_DONE;

	memcpy(request + 4, &m, sizeof(m));
	if (result == ROUTER_DONE)
		result = natpmp_ask(r, BYTES_OF(request), &m, sizeof(m));
	lease->address = router_map_ipv4(ipv4);
	lease->external = ntohs(m.external);
	lease->seconds = ntohl(m.seconds);
	return ntohs(m.internal) == lease->internal ? result : ROUTER_SILENT;
}
