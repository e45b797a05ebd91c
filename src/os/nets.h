/* SPDX-License-Identifier: MIT */
/* nets.h - the links of this machine, and how to speak to everybody on one */
#ifndef NETS_H
#define NETS_H

#include "base/err.h"
#include <net/if.h>
#include <netinet/in.h>
#include <stdbool.h>

#define NETS_MAX 64 /* further ones are left out */
#define NETS_ADDR_TEXT (INET6_ADDRSTRLEN + 8)

union nets_addr {
	struct sockaddr any;
	struct sockaddr_in four;
	struct sockaddr_in6 six;
};
struct net { /* a link that is up, as one address has it: IPv4 with broadcast, or IPv6 link-local */
	char name[IF_NAMESIZE];
	union nets_addr own;
	in_addr_t mask; /* IPv4 */
};
struct nets { /* may be compared as bytes */
	unsigned count;
	struct net at[NETS_MAX];
};
enum err nets_list(struct nets *ret) MUST_USE; /* ERR_NOMEM, ERR_IO: getifaddrs(3) */
/* Return a number that changes when an address comes or goes, or its interface loses or regains
 * the carrier.  Returns 0 if the addresses cannot be listed. */
uint64_t nets_digest(void);
/* Return true if the kernel says that an address is not one of this machine's. */
bool nets_is_gone(const union nets_addr *own);
/* The link's broadcast address, or its group of all nodes (RFC 4291, section 2.7.1). */
union nets_addr nets_everybody(const struct net *n, uint16_t port);
bool nets_is_neighbour(const struct nets *n,
		       const union nets_addr *a); /* one host, on one of them */
/* Return true if two addresses are in one /24 of IPv4, or in one /64 of IPv6. */
bool nets_share_subnet(const union nets_addr *a, const union nets_addr *b);
void nets_set_port(union nets_addr *a, uint16_t port);
/* HOST:PORT or [V6]:PORT; a mapped address as the IPv4 that it is. */
void nets_name(const struct sockaddr *of, char ret[NETS_ADDR_TEXT]);
/* Whether such a name is of a local network: private (RFC 1918, RFC 4193), link-local or loopback.
 */
bool nets_is_private(const char *name);
bool nets_is_loopback(const char *name);
/* Copy the first host name or address in a comma-separated list that is not private.  Returns false
 * if all are private. */
bool nets_first_public(const char *list, char *ret, size_t size);
/* Return true if an address is in a comma-separated list. */
bool nets_is_listed(const char *list, const char *name);

#endif
