// SPDX-License-Identifier: MIT
/* reach_address.c - see reach_address.h */
#include "reach/reach_address.h"

static const uint8_t ipv4_prefix[12] = {[10] = 0xff, [11] = 0xff};

struct reach_address reach_address_from_endpoint(struct endpoint endpoint)
{
	struct reach_address address = {.port = endpoint.port};
	const uint32_t ip = htobe32(endpoint.ip);

	memcpy(address.ip, ipv4_prefix, sizeof(ipv4_prefix));
	memcpy(address.ip + sizeof(ipv4_prefix), &ip, sizeof(ip));
	return address;
}

struct endpoint reach_address_to_endpoint(const struct reach_address *address)
{
	uint32_t ip;

	assert(reach_address_is_ipv4(address));
	memcpy(&ip, address->ip + sizeof(ipv4_prefix), sizeof(ip));
	return (struct endpoint){.ip = be32toh(ip), .port = address->port};
}

bool reach_address_is_set(const struct reach_address *address)
{
	return !reach_address_same_ip(address, &(struct reach_address){0});
}

bool reach_address_is_ipv4(const struct reach_address *address)
{
	return memcmp(address->ip, ipv4_prefix, sizeof(ipv4_prefix)) == 0;
}

bool reach_address_is_public(const struct reach_address *address)
{
	if (reach_address_is_ipv4(address))
		return endpoint_ip_is_public(reach_address_to_endpoint(address).ip);
	return (address->ip[0] & 0xe0) == 0x20;
}

bool reach_address_same_ip(const struct reach_address *a, const struct reach_address *b)
{
	return memcmp(a->ip, b->ip, sizeof(a->ip)) == 0;
}

bool reach_address_equal(const struct reach_address *a, const struct reach_address *b)
{
	return reach_address_same_ip(a, b) && a->port == b->port;
}
