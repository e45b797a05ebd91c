// SPDX-License-Identifier: MIT
/* addresses.c - see addresses.h.  getifaddrs(3) omits the flags of an address, so IPv6 addresses
 * come from rtnetlink(7). */
#include "os/addresses.h"
#include "base/bytes.h"
#include "os/fdio.h"
#include <arpa/inet.h>
#include <ifaddrs.h>
#include <linux/ethtool.h>
#include <linux/rtnetlink.h>
#include <linux/sockios.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define LOOPBACK "127.0.0.1:"
#define UNSUITABLE (IFA_F_TEMPORARY | IFA_F_DEPRECATED | IFA_F_TENTATIVE | IFA_F_DADFAILED)
#define CANDIDATES_MAX 32
#define DATAGRAM_MAX 8192 /* see netlink(7) */

struct candidates {
	unsigned count;
	struct in6_addr at[CANDIDATES_MAX];
};

struct route {
	union nets_addr gateway;
	uint32_t interface; /* 0 until a route is found */
};

/* Copy an attribute of a message whose fixed part has fixed_size bytes. */
static bool get_attribute(struct bytes message, size_t fixed_size, int type, void *ret, size_t size)
{
	struct rtattr attr;

	for (size_t at = NLMSG_SPACE(fixed_size); at + RTA_LENGTH(size) <= message.len;
	     at += RTA_ALIGN(attr.rta_len)) {
		memcpy(&attr, message.at + at, sizeof(attr));
		if (attr.rta_len < sizeof(attr))
			break;
		if (attr.rta_type == type) {
			memcpy(ret, message.at + at + RTA_LENGTH(0), size);
			return true;
		}
	}
	return false;
}

static void add_candidate(void *candidates, struct bytes message)
{
	struct candidates *c = candidates;
	struct in6_addr *next = c->at + c->count;
	struct ifaddrmsg about;

	memcpy(&about, message.at + NLMSG_HDRLEN, sizeof(about));
	if (about.ifa_family != AF_INET6 || about.ifa_scope != RT_SCOPE_UNIVERSE ||
	    about.ifa_flags & UNSUITABLE || c->count == CANDIDATES_MAX)
		return;
	/* On a point-to-point link, IFA_ADDRESS is the address of the other end. */
	c->count += get_attribute(message, sizeof(about), IFA_LOCAL, next, sizeof(*next)) ||
		    get_attribute(message, sizeof(about), IFA_ADDRESS, next, sizeof(*next));
}

/* The kernel lists the default route with the lowest metric first. */
static void take_default_route(void *route, struct bytes message)
{
	struct route *r = route;
	const bool six = r->gateway.any.sa_family == AF_INET6;
	void *address = six ? (void *)&r->gateway.six.sin6_addr : &r->gateway.four.sin_addr;
	struct rtmsg about;

	memcpy(&about, message.at + NLMSG_HDRLEN, sizeof(about));
	if (!r->interface && about.rtm_family == r->gateway.any.sa_family && !about.rtm_dst_len &&
	    about.rtm_table == RT_TABLE_MAIN &&
	    get_attribute(message, sizeof(about), RTA_GATEWAY, address, six ? 16 : 4))
		(void)get_attribute(message, sizeof(about), RTA_OIF, &r->interface, 4);
}

/* Call each() for every address or route of a family. */
static void dump(uint16_t type, int family, void (*each)(void *, struct bytes), void *arg)
{
	const struct {
		struct nlmsghdr header;
		struct rtmsg about; /* it starts like struct ifaddrmsg, and is longer */
	} request = {.header = {.nlmsg_len = sizeof(request),
				.nlmsg_type = type,
				.nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
		     .about = {.rtm_family = (uint8_t)family}};
	auto_fd fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
	uint8_t *buffer = malloc(DATAGRAM_MAX);
	struct nlmsghdr header;
	bool more = fd >= 0 && buffer && send(fd, &request, sizeof(request), 0) > 0;

	for (ssize_t len; more && (len = recv(fd, buffer, DATAGRAM_MAX, MSG_DONTWAIT)) > 0;) {
		for (size_t at = 0; more && at + sizeof(header) <= (size_t)len;
		     at += NLMSG_ALIGN(header.nlmsg_len)) {
			memcpy(&header, buffer + at, sizeof(header));
			more = header.nlmsg_type >= RTM_BASE &&
			       header.nlmsg_len >= sizeof(request) &&
			       header.nlmsg_len <= (size_t)len - at;
			if (more)
				each(arg, (struct bytes){buffer + at, header.nlmsg_len});
		}
	}
	free(buffer);
}

static bool is_candidate(const struct candidates *c, const struct in6_addr *address)
{
	for (unsigned k = 0; k < c->count; k++)
		if (IN6_ARE_ADDR_EQUAL(&c->at[k], address))
			return true;
	return false;
}

/* The order of the list.  Older members dial only its first eight addresses. */
enum kind {
	KIND_UPLINK_IPV4, /* on the interface of the default route, except 169.254.0.0/16 */
	KIND_IPV4,
	KIND_PUBLIC_IPV6,
	KIND_LOCAL_IPV6, /* RFC 4193 */
	KIND_BRIDGE, /* probably for containers or virtual machines */
	KIND_UNLISTED
};

static bool is_bridge(const char *interface)
{
	struct ethtool_drvinfo info = {.cmd = ETHTOOL_GDRVINFO};
	struct ifreq request = {.ifr_data = (void *)&info};
	auto_fd fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	(void)snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", interface);
	return ioctl(fd, SIOCETHTOOL, &request) == 0 && strcmp(info.driver, "bridge") == 0;
}

static enum kind classify(const struct ifaddrs *i, const struct candidates *c, uint32_t uplink,
			  union nets_addr *ret)
{
	const int family = i->ifa_addr ? i->ifa_addr->sa_family : AF_UNSPEC;

	if ((family != AF_INET && family != AF_INET6) ||
	    (i->ifa_flags & (IFF_UP | IFF_LOOPBACK)) != IFF_UP)
		return KIND_UNLISTED;
	memcpy(ret, i->ifa_addr, family == AF_INET ? sizeof(ret->four) : sizeof(ret->six));
	if (family == AF_INET6 && !is_candidate(c, &ret->six.sin6_addr))
		return KIND_UNLISTED;
	const bool is_uplink = if_nametoindex(i->ifa_name) == uplink;

	if (!is_uplink && is_bridge(i->ifa_name))
		return KIND_BRIDGE;
	if (family == AF_INET)
		return is_uplink && ntohl(ret->four.sin_addr.s_addr) >> 16 != 0xa9fe
			       ? KIND_UPLINK_IPV4
			       : KIND_IPV4;
	return (ret->six.sin6_addr.s6_addr[0] & 0xfe) == 0xfc ? KIND_LOCAL_IPV6 : KIND_PUBLIC_IPV6;
}

void addresses_list(char *text, size_t size, uint16_t port, bool ipv6)
{
	struct route route = {.gateway.any.sa_family = AF_INET};
	struct candidates candidates = {.count = 0};
	struct ifaddrs *list = NULL;
	unsigned ipv6_count = 0;
	size_t len = 0;

	assert(size >= ADDRESSES_TEXT_MIN);
	dump(RTM_GETROUTE, AF_INET, take_default_route, &route);
	if (ipv6)
		dump(RTM_GETADDR, AF_INET6, add_candidate, &candidates);
	if (getifaddrs(&list) < 0)
		list = NULL;
	for (enum kind kind = 0; kind < KIND_UNLISTED; kind++) {
		for (struct ifaddrs *i = list; i; i = i->ifa_next) {
			char name[NETS_ADDR_TEXT];
			union nets_addr address;

			if (classify(i, &candidates, route.interface, &address) != kind)
				continue;
			nets_set_port(&address, port);
			nets_name(&address.any, name);
			if (len + strlen(name) + 1 + ADDRESSES_TEXT_MIN > size ||
			    (name[0] == '[' && ++ipv6_count > ADDRESSES_IPV6_MAX))
				continue;
			len += (size_t)snprintf(text + len, size - len, "%s,", name);
		}
	}
	if (list)
		freeifaddrs(list);
	(void)snprintf(text + len, size - len, LOOPBACK "%u", port);
}

bool addresses_gateway(int family, union nets_addr *ret, union nets_addr *ret_own)
{
	struct route route = {.gateway.six.sin6_family = (sa_family_t)family};
	struct candidates candidates = {.count = 0};
	struct ifaddrs *list, *i;

	dump(RTM_GETROUTE, family, take_default_route, &route);
	dump(RTM_GETADDR, AF_INET6, add_candidate, &candidates);
	if (!route.interface || getifaddrs(&list) < 0)
		return false;
	*ret = *ret_own = route.gateway;
	ret->six.sin6_scope_id = route.interface;
	for (i = list; i; i = i->ifa_next)
		if (classify(i, &candidates, route.interface, ret_own) ==
			    (family == AF_INET ? KIND_UPLINK_IPV4 : KIND_PUBLIC_IPV6) &&
		    if_nametoindex(i->ifa_name) == route.interface)
			break;
	const bool found = i != NULL;

	freeifaddrs(list);
	return found;
}

bool addresses_is_vpn(const char *name)
{
	struct sockaddr_in own, mask;
	char host[NETS_ADDR_TEXT];
	struct ifaddrs *list;
	in_addr_t address;

	(void)snprintf(host, sizeof(host), "%.*s", (int)strcspn(name, ":"), name);
	if (inet_pton(AF_INET, host, &address) != 1 || getifaddrs(&list) < 0)
		return false;
	bool found = (ntohl(address) & 0xffc00000) == 0x64400000;

	for (const struct ifaddrs *i = list; i && nets_is_private(name); i = i->ifa_next) {
		/* ZeroTier's interfaces look like Ethernet. */
		if (!i->ifa_addr || i->ifa_addr->sa_family != AF_INET ||
		    (!(i->ifa_flags & IFF_POINTOPOINT) && strncmp(i->ifa_name, "zt", 2) != 0))
			continue;
		memcpy(&own, i->ifa_addr, sizeof(own));
		memcpy(&mask, i->ifa_netmask, sizeof(mask));
		/* A tunnel often has a /32 address in a /24 network. */
		found |= ntohl((address ^ own.sin_addr.s_addr) & mask.sin_addr.s_addr) < 256;
	}
	freeifaddrs(list);
	return found;
}

bool addresses_has_network(void)
{
	struct route route = {.gateway.any.sa_family = AF_INET};
	struct candidates candidates = {.count = 0};
	union nets_addr address;
	struct ifaddrs *list;
	bool found = false;

	if (getifaddrs(&list) < 0)
		return true;
	dump(RTM_GETROUTE, AF_INET, take_default_route, &route);
	dump(RTM_GETADDR, AF_INET6, add_candidate, &candidates);
	for (const struct ifaddrs *i = list; i && !found; i = i->ifa_next)
		found = i->ifa_flags & IFF_RUNNING &&
			classify(i, &candidates, route.interface, &address) < KIND_BRIDGE;
	freeifaddrs(list);
	return found;
}

void addresses_insert(char *list, size_t size, const char *more)
{
	char *first = strchr(list, ','), *at = first ? first + 1 : list;
	const size_t added = strlen(more);

	for (char *last; strlen(list) + added >= size;) {
		last = strrchr(list, ',');
		if (last == first)
			return;
		memmove(memrchr(list, ',', (size_t)(last - list)), last, strlen(last) + 1);
	}
	memmove(at + added, at, strlen(at) + 1);
	memcpy(at, more, added); /* NOLINT(bugprone-not-null-terminated-result): the rest follows */
}

/* Return the last entry of a list, which is loopback with the port. */
static const char *last_entry(const char *list)
{
	const char *comma = strrchr(list, ',');

	return comma ? comma + 1 : list;
}

bool addresses_worth_announcing(const char *announced, const char *current)
{
	const bool is_offline = last_entry(current) == current;

	return strcmp(is_offline ? last_entry(announced) : announced, current) != 0;
}
