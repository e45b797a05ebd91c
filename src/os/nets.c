// SPDX-License-Identifier: MIT
/* nets.c - see nets.h */
#include "os/nets.h"
#include "base/bytes.h"
#include "os/fdio.h"
#include <arpa/inet.h>
#include <ifaddrs.h>

static bool net_of(const struct ifaddrs *i, struct net *ret)
{
	const unsigned up = IFF_UP | IFF_RUNNING;
	struct sockaddr_in mask;

	if (!i->ifa_addr || !i->ifa_netmask || (i->ifa_flags & (up | IFF_LOOPBACK)) != up)
		return false;
	(void)snprintf(ret->name, sizeof(ret->name), "%s", i->ifa_name);
	if (i->ifa_addr->sa_family == AF_INET6 && i->ifa_flags & IFF_MULTICAST) {
		memcpy(&ret->own.six, i->ifa_addr, sizeof(ret->own.six));
		return IN6_IS_ADDR_LINKLOCAL(&ret->own.six.sin6_addr);
	}
	if (i->ifa_addr->sa_family != AF_INET || !(i->ifa_flags & IFF_BROADCAST))
		return false;
	memcpy(&ret->own.four, i->ifa_addr, sizeof(ret->own.four));
	memcpy(&mask, i->ifa_netmask, sizeof(mask));
	ret->mask = mask.sin_addr.s_addr;
	return ~ntohl(ret->mask) >= 3; /* smaller ones have no broadcast: RFC 3021 */
}

enum err nets_list(struct nets *ret)
{
	struct ifaddrs *list;

	if (getifaddrs(&list) < 0)
		return fail(errno == ENOMEM ? ERR_NOMEM : ERR_IO);
	memset(ret, 0, sizeof(*ret));
	for (const struct ifaddrs *i = list; i && ret->count < NETS_MAX; i = i->ifa_next) {
		if (net_of(i, &ret->at[ret->count]))
			ret->count++;
		else
			memset(&ret->at[ret->count], 0, sizeof(ret->at[0]));
	}
	freeifaddrs(list);
	return ERR_OK;
}

uint64_t nets_digest(void)
{
	struct ifaddrs *list;
	uint64_t sum = 0;

	if (getifaddrs(&list) < 0)
		return 0;
	for (const struct ifaddrs *i = list; i; i = i->ifa_next) {
		const int family = i->ifa_addr ? i->ifa_addr->sa_family : AF_UNSPEC;
		char name[NETS_ADDR_TEXT];
		uint64_t hash = 0;

		if (!(i->ifa_flags & IFF_RUNNING) || (family != AF_INET && family != AF_INET6))
			continue;
		nets_name(i->ifa_addr, name);
		for (const char *at = name; *at; at++)
			hash = (hash ^ (uint8_t)*at) * UINT64_C(0x100000001b3); /* as FNV-1a */
		sum += hash; /* the order does not matter */
	}
	freeifaddrs(list);
	return sum;
}

/* Unlike a list of addresses, bind(2) also knows 127.0.0.2, mapped addresses and scopes. */
bool nets_is_gone(const union nets_addr *own)
{
	auto_fd fd = socket(own->any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	union nets_addr any_port = *own;

	nets_set_port(&any_port, 0);
	if (fd < 0 || bind(fd, &any_port.any, sizeof(any_port)) == 0)
		return false;
	return errno == EADDRNOTAVAIL || errno == ENODEV;
}

void nets_set_port(union nets_addr *a, uint16_t port)
{
	*(a->any.sa_family == AF_INET6 ? &a->six.sin6_port : &a->four.sin_port) = htons(port);
}

union nets_addr nets_everybody(const struct net *n, uint16_t port)
{
	union nets_addr to = n->own;

	if (to.any.sa_family == AF_INET6)
		to.six.sin6_addr = (struct in6_addr){.s6_addr = {0xff, 0x02, [15] = 1}};
	else
		to.four.sin_addr.s_addr |= ~n->mask;
	nets_set_port(&to, port);
	return to;
}

bool nets_is_neighbour(const struct nets *n, const union nets_addr *a)
{
	if (a->any.sa_family == AF_INET6)
		return IN6_IS_ADDR_LINKLOCAL(&a->six.sin6_addr);
	const in_addr_t addr = a->four.sin_addr.s_addr;
	for (const struct net *at = n->at; at < n->at + n->count; at++)
		if (at->own.any.sa_family == AF_INET &&
		    !((addr ^ at->own.four.sin_addr.s_addr) & at->mask) &&
		    addr != (addr | ~at->mask))
			return true;
	return false;
}

bool nets_share_subnet(const union nets_addr *a, const union nets_addr *b)
{
	if (a->any.sa_family != b->any.sa_family)
		return false;
	if (a->any.sa_family == AF_INET)
		return memcmp(&a->four.sin_addr, &b->four.sin_addr, 3) == 0;
	const size_t prefix = IN6_IS_ADDR_V4MAPPED(&a->six.sin6_addr) ? 12 + 3 : 8;

	return memcmp(&a->six.sin6_addr, &b->six.sin6_addr, prefix) == 0;
}

/* 100.64.0.0/10 (RFC 6598) is left out on purpose.  A member that answers there is on a VPN such as
 * Tailscale: it has that address in every network, can relay, and its traffic may be metered. */
bool nets_is_private(const char *name)
{
	const bool six = name[0] == '[';
	char host[INET6_ADDRSTRLEN];
	struct in6_addr a;
	const uint8_t *b = a.s6_addr;

	(void)snprintf(host, sizeof(host), "%.*s", (int)strcspn(name + six, six ? "]%" : ":"),
		       name + six);
	if (inet_pton(six ? AF_INET6 : AF_INET, host, &a) != 1)
		return false;
	if (six)
		return (b[0] & 0xfe) == 0xfc || IN6_IS_ADDR_LINKLOCAL(&a) ||
		       IN6_IS_ADDR_LOOPBACK(&a);
	return b[0] == 10 || b[0] == 127 || (b[0] == 172 && (b[1] & 0xf0) == 16) ||
	       (b[0] == 192 && b[1] == 168) || (b[0] == 169 && b[1] == 254);
}

bool nets_is_loopback(const char *name)
{
	return strncmp(name, "127.", 4) == 0 || strncmp(name, "[::1]", 5) == 0;
}

void nets_name(const struct sockaddr *of, char ret[NETS_ADDR_TEXT])
{
	char host[INET6_ADDRSTRLEN] = "?";
	struct sockaddr_in four;
	struct sockaddr_in6 six;

	if (of->sa_family == AF_INET6) {
		memcpy(&six, of, sizeof(six));
		const bool mapped = IN6_IS_ADDR_V4MAPPED(&six.sin6_addr);
		(void)inet_ntop(mapped ? AF_INET : AF_INET6,
				six.sin6_addr.s6_addr + (mapped ? 12 : 0), host, sizeof(host));
		(void)snprintf(ret, NETS_ADDR_TEXT, mapped ? "%s:%u" : "[%s]:%u", host,
			       ntohs(six.sin6_port));
	} else {
		memcpy(&four, of, sizeof(four));
		(void)inet_ntop(AF_INET, &four.sin_addr, host, sizeof(host));
		(void)snprintf(ret, NETS_ADDR_TEXT, "%s:%u", host, ntohs(four.sin_port));
	}
}

bool nets_first_public(const char *list, char *ret, size_t size)
{
	for (const char *at = list; *(at += strspn(at, ", ")); at += strcspn(at, ", ")) {
		const int len = snprintf(ret, size, "%.*s", (int)strcspn(at, ", "), at);

		if ((size_t)len < size && !nets_is_private(ret))
			return true;
	}
	return false;
}

bool nets_is_listed(const char *list, const char *name)
{
	for (const char *at = list; *(at += strspn(at, ", ")); at += strcspn(at, ", "))
		if (strcspn(at, ", ") == strlen(name) && strncmp(at, name, strlen(name)) == 0)
			return true;
	return false;
}
