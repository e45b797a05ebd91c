// SPDX-License-Identifier: MIT
/* endpoint.c - see endpoint.h */
#include "dht/endpoint.h"

#define FIRST_USER_PORT 1024
#define IP(a, b) ((uint32_t)(a) << 24 | (uint32_t)(b) << 16)

/* From RFC 6890.  The documentation ranges count as public: nothing is harmed there. */
static const struct {
	uint32_t network;
	unsigned bits;
} special[] = {
	{IP(0, 0), 8},      {IP(10, 0), 8},    {IP(100, 64), 10}, {IP(127, 0), 8},
	{IP(169, 254), 16}, {IP(172, 16), 12}, {IP(192, 0), 24},  {IP(192, 168), 16},
	{IP(198, 18), 15},  {IP(224, 0), 3},
};

struct endpoint endpoint_decode(const uint8_t from[ENDPOINT_LEN])
{
	return (struct endpoint){.ip = __builtin_bswap32(bytes_get_u32(from)),
				 .port = (uint16_t)(from[4] << 8 | from[5])};
}

void endpoint_encode(struct endpoint endpoint, uint8_t to[ENDPOINT_LEN])
{
	bytes_put_u32(to, __builtin_bswap32(endpoint.ip));
	to[4] = (uint8_t)(endpoint.port >> 8);
	to[5] = (uint8_t)endpoint.port;
}

bool endpoint_ip_is_public(uint32_t ip)
{
	for (size_t i = 0; i < ARRAY_LEN(special); i++)
		if ((ip ^ special[i].network) >> (32 - special[i].bits) == 0)
			return false;
	return true;
}

bool endpoint_may_be_node(struct endpoint endpoint)
{
	return endpoint_ip_is_public(endpoint.ip) && endpoint.port >= FIRST_USER_PORT;
}
