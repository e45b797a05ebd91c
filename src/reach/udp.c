// SPDX-License-Identifier: MIT
/* udp.c - see udp.h */
#include "reach/udp.h"
#include "os/fdio.h"
#include "os/nets.h"
#include <arpa/inet.h>

#define BUFFER_SIZE (2 << 20) /* the kernel may grant less */

/* Addresses for documentation (RFC 5737, RFC 3849), which only a default route covers. */
#define FAR_IPV4 0xc0000201
static const struct reach_address far_ipv6 = {{0x20, 0x01, 0x0d, 0xb8, [15] = 1}, 9};

static socklen_t to_system(const struct reach_address *address, union nets_addr *ret)
{
	if (reach_address_is_ipv4(address)) {
		ret->four = (struct sockaddr_in){
			.sin_family = AF_INET,
			.sin_port = htons(address->port),
			.sin_addr.s_addr = htonl(reach_address_to_endpoint(address).ip)};
		return sizeof(ret->four);
	}
	ret->six =
		(struct sockaddr_in6){.sin6_family = AF_INET6, .sin6_port = htons(address->port)};
	memcpy(&ret->six.sin6_addr, address->ip, sizeof(address->ip));
	return sizeof(ret->six);
}

static struct reach_address from_system(const union nets_addr *address)
{
	if (address->any.sa_family == AF_INET)
		return reach_address_from_endpoint((struct endpoint){
			ntohl(address->four.sin_addr.s_addr), ntohs(address->four.sin_port)});
	struct reach_address result = {.port = ntohs(address->six.sin6_port)};

	memcpy(result.ip, &address->six.sin6_addr, sizeof(result.ip));
	return result;
}

static int new_socket(const union nets_addr *address)
{
	return socket(address->any.sa_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
}

static bool get_local_address(int fd, struct reach_address *ret)
{
	union nets_addr address = {0};
	socklen_t len = sizeof(address);

	if (getsockname(fd, &address.any, &len) < 0)
		return false;
	*ret = from_system(&address);
	return true;
}

/* Ask the routing table for the source address towards a destination. */
static bool find_source(const struct reach_address *to, struct reach_address *ret)
{
	union nets_addr address;
	const socklen_t len = to_system(to, &address);
	auto_fd fd = new_socket(&address);

	return fd >= 0 && connect(fd, &address.any, len) == 0 && get_local_address(fd, ret);
}

bool udp_has_route(void)
{
	const struct reach_address far =
		reach_address_from_endpoint((struct endpoint){FAR_IPV4, 9});
	struct reach_address source;

	return find_source(&far, &source);
}

static struct udp_socket *open_on(struct udp_set *set, struct reach_address local)
{
	union nets_addr address;

	local.port = 0;
	const socklen_t len = to_system(&local, &address);
	const int fd = new_socket(&address);
	const bool is_bound =
		fd >= 0 && bind(fd, &address.any, len) == 0 && get_local_address(fd, &local);
	struct udp_socket *result = is_bound ? malloc(sizeof(*result)) : NULL;

	if (!result) {
		fdio_cleanup(&fd);
		return NULL;
	}
	(void)setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &(int){BUFFER_SIZE}, sizeof(int));
	(void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &(int){BUFFER_SIZE}, sizeof(int));
	*result =
		(struct udp_socket){.next = set->first, .fd = fd, .references = 1, .local = local};
	set->first = result;
	return result;
}

struct udp_socket *udp_open_ipv4(struct udp_set *set)
{
	return open_on(set, reach_address_from_endpoint((struct endpoint){0}));
}

struct udp_socket *udp_open_ipv6(struct udp_set *set)
{
	struct reach_address source;

	if (!find_source(&far_ipv6, &source) || !reach_address_is_public(&source))
		return NULL;
	return open_on(set, source);
}

struct udp_socket *udp_ref(struct udp_socket *socket)
{
	socket->references++;
	return socket;
}

void udp_unref(struct udp_socket **socket)
{
	if (!*socket)
		return;
	assert((*socket)->references > 0);
	(*socket)->references--;
	*socket = NULL;
}

void udp_sweep(struct udp_set *set)
{
	for (struct udp_socket **link = &set->first; *link;) {
		struct udp_socket *socket = *link;

		if (socket->references > 0) {
			link = &socket->next;
			continue;
		}
		*link = socket->next;
		(void)close(socket->fd);
		free(socket);
	}
}

void udp_send(const struct udp_socket *socket, const struct reach_address *to,
	      struct bytes datagram, int ttl)
{
	union {
		struct cmsghdr header;
		char space[CMSG_SPACE(sizeof(int))];
	} control = {0};
	union nets_addr address;
	struct iovec data = {(void *)(uintptr_t)datagram.at, datagram.len};
	struct msghdr message = {.msg_name = &address,
				 .msg_namelen = to_system(to, &address),
				 .msg_iov = &data,
				 .msg_iovlen = 1};

	if (ttl != 0) {
		const bool is_ipv4 = reach_address_is_ipv4(to);

		control.header.cmsg_level = is_ipv4 ? IPPROTO_IP : IPPROTO_IPV6;
		control.header.cmsg_type = is_ipv4 ? IP_TTL : IPV6_HOPLIMIT;
		control.header.cmsg_len = CMSG_LEN(sizeof(ttl));
		memcpy(CMSG_DATA(&control.header), &ttl, sizeof(ttl));
		message.msg_control = &control;
		message.msg_controllen = sizeof(control.space);
	}
	(void)sendmsg(socket->fd, &message, 0);
}

bool udp_receive(const struct udp_socket *socket, uint8_t *buffer, size_t size, struct bytes *ret,
		 struct reach_address *ret_from)
{
	union nets_addr from = {0};
	socklen_t from_len = sizeof(from);
	const ssize_t len = recvfrom(socket->fd, buffer, size, MSG_TRUNC, &from.any, &from_len);

	if (len < 0)
		return false;
	*ret = (struct bytes){buffer, (size_t)len <= size ? (size_t)len : 0};
	*ret_from = from_system(&from);
	return true;
}
