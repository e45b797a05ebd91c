// SPDX-License-Identifier: MIT
/* addresses.c - see addresses.h.  getifaddrs(3) omits the flags of an address, so IPv6 addresses
 * come from rtnetlink(7). */
#include "os/addresses.h"
#include "base/bytes.h"
#include "os/nets.h"
#include <ifaddrs.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <unistd.h>

#define LOOPBACK "127.0.0.1:"
#define UNSUITABLE (IFA_F_TEMPORARY | IFA_F_DEPRECATED | IFA_F_TENTATIVE | IFA_F_DADFAILED)
#define CANDIDATES_MAX 32
#define DATAGRAM_MAX 8192 /* see netlink(7) */

struct candidates {
	unsigned count;
	struct in6_addr at[CANDIDATES_MAX];
};

static void add_candidate(struct candidates *c, const uint8_t *message, size_t len)
{
	struct ifaddrmsg about;
	struct rtattr attr;
	bool found = false;

	if (len < NLMSG_SPACE(sizeof(about)) || c->count == CANDIDATES_MAX)
		return;
	memcpy(&about, message + NLMSG_HDRLEN, sizeof(about));
	if (about.ifa_family != AF_INET6 || about.ifa_scope != RT_SCOPE_UNIVERSE ||
	    about.ifa_flags & UNSUITABLE)
		return;
	for (size_t at = NLMSG_SPACE(sizeof(about)); at + RTA_LENGTH(sizeof(c->at[0])) <= len;
	     at += RTA_ALIGN(attr.rta_len)) {
		memcpy(&attr, message + at, sizeof(attr));
		if (attr.rta_len < sizeof(attr))
			break;
		/* On a point-to-point link, IFA_ADDRESS is the address of the other end. */
		if (attr.rta_type == IFA_LOCAL || (attr.rta_type == IFA_ADDRESS && !found)) {
			memcpy(&c->at[c->count], message + at + RTA_LENGTH(0), sizeof(c->at[0]));
			found = true;
		}
	}
	c->count += found;
}

/* Read one datagram of the answer.  Returns true if more follow. */
static bool read_candidates(int fd, uint8_t *buffer, struct candidates *c)
{
	struct nlmsghdr header;
	const ssize_t got = recv(fd, buffer, DATAGRAM_MAX, MSG_DONTWAIT);
	const size_t len = got > 0 ? (size_t)got : 0;

	for (size_t at = 0; at + sizeof(header) <= len; at += NLMSG_ALIGN(header.nlmsg_len)) {
		memcpy(&header, buffer + at, sizeof(header));
		if (header.nlmsg_type != RTM_NEWADDR || header.nlmsg_len < sizeof(header) ||
		    header.nlmsg_len > len - at)
			return false;
		add_candidate(c, buffer + at, header.nlmsg_len);
	}
	return len > 0;
}

static void find_candidates(struct candidates *c)
{
	const struct {
		struct nlmsghdr header;
		struct ifaddrmsg about;
	} request = {.header = {.nlmsg_len = sizeof(request),
				.nlmsg_type = RTM_GETADDR,
				.nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
		     .about = {.ifa_family = AF_INET6}};
	const int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);

	if (fd < 0)
		return;
	uint8_t *buffer = malloc(DATAGRAM_MAX);
	bool more = buffer && send(fd, &request, sizeof(request), 0) > 0;

	while (more)
		more = read_candidates(fd, buffer, c);
	free(buffer);
	(void)close(fd);
}

static bool is_candidate(const struct candidates *c, const struct in6_addr *address)
{
	for (unsigned k = 0; k < c->count; k++)
		if (IN6_ARE_ADDR_EQUAL(&c->at[k], address))
			return true;
	return false;
}

/* The order of the list.  Public addresses precede unique local ones (RFC 4193). */
enum kind { KIND_IPV4, KIND_PUBLIC_IPV6, KIND_LOCAL_IPV6, KIND_UNLISTED };

static enum kind classify(const struct ifaddrs *i, const struct candidates *c, union nets_addr *ret)
{
	if (!i->ifa_addr || (i->ifa_flags & (IFF_UP | IFF_LOOPBACK)) != IFF_UP)
		return KIND_UNLISTED;
	if (i->ifa_addr->sa_family == AF_INET) {
		memcpy(&ret->four, i->ifa_addr, sizeof(ret->four));
		return KIND_IPV4;
	}
	if (i->ifa_addr->sa_family != AF_INET6)
		return KIND_UNLISTED;
	memcpy(&ret->six, i->ifa_addr, sizeof(ret->six));
	if (!is_candidate(c, &ret->six.sin6_addr))
		return KIND_UNLISTED;
	return (ret->six.sin6_addr.s6_addr[0] & 0xfe) == 0xfc ? KIND_LOCAL_IPV6 : KIND_PUBLIC_IPV6;
}

void addresses_list(char *text, size_t size, uint16_t port, bool ipv6)
{
	struct candidates candidates = {.count = 0};
	struct ifaddrs *list = NULL;
	unsigned ipv6_count = 0;
	size_t len = 0;

	assert(size >= ADDRESSES_TEXT_MIN);
	if (ipv6)
		find_candidates(&candidates);
	if (getifaddrs(&list) < 0)
		list = NULL;
	for (enum kind kind = KIND_IPV4; kind < KIND_UNLISTED; kind++) {
		for (struct ifaddrs *i = list; i && ipv6_count < ADDRESSES_IPV6_MAX;
		     i = i->ifa_next) {
			char name[NETS_ADDR_TEXT];
			union nets_addr address;

			if (classify(i, &candidates, &address) != kind)
				continue;
			nets_set_port(&address, port);
			nets_name(&address.any, name);
			if (len + strlen(name) + 1 + ADDRESSES_TEXT_MIN > size)
				continue;
			len += (size_t)snprintf(text + len, size - len, "%s,", name);
			ipv6_count += kind != KIND_IPV4;
		}
	}
	if (list)
		freeifaddrs(list);
	(void)snprintf(text + len, size - len, LOOPBACK "%u", port);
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
