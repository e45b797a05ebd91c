// SPDX-License-Identifier: MIT
/* router.c - see router.h */
#include "net/router.h"
#include "config/conf.h"
#include "os/clock.h"
#include "os/fdio.h"
#include <poll.h>

#define FIRST_RETRY_USEC 250000 /* RFC 6886, section 3.1 */
#define REQUEST_USEC 4000000
#define SSDP_GROUP 0xeffffffaU /* 239.255.255.250 */

static bool await(const struct router *r, int fd, short event, uint64_t until)
{
	struct pollfd fds[] = {{fd, event, 0}, {r->cancel_fd, POLLIN, 0}};
	const uint64_t now = clock_usec();

	return now < until && poll(fds, 2, (int)((until - now) / 1000)) > 0 && !fds[1].revents;
}

/*
 * Bind the socket of a request.  Many routers answer a search from another port than SSDP_PORT, so
 * this device's firewall does not see the answer as a reply.  A search therefore comes from the
 * port of the beacons, which the firewall profiles open, unless another program has that port.  The
 * socket is then connected to the gateway, so it takes no beacons from other hosts.
 */
static bool bind_source(const struct router *r, int fd, bool is_search)
{
	union nets_addr open_port = r->own;

	nets_set_port(&open_port, CONF_PORT);
	if (is_search && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0 &&
	    bind(fd, &open_port.any, sizeof(open_port)) == 0)
		return true;
	return bind(fd, &r->own.any, sizeof(r->own)) == 0;
}

size_t router_ask(const struct router *r, int type, uint16_t port, struct bytes request,
		  void *reply, size_t size)
{
	auto_fd fd = socket(r->own.any.sa_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	const uint64_t start = clock_usec(), end = start + REQUEST_USEC;
	union nets_addr to = r->gateway;
	size_t len = 0;

	nets_set_port(&to, port);
	/* Port 0 admits datagrams from every port of the gateway, as SSDP needs. */
	if (fd < 0 || !bind_source(r, fd, type == SOCK_DGRAM && port == SSDP_PORT) ||
	    (connect(fd, type == SOCK_DGRAM ? &r->gateway.any : &to.any, sizeof(to)) < 0 &&
	     errno != EINPROGRESS))
		return 0;
	for (uint64_t wait = FIRST_RETRY_USEC;; wait *= 2) {
		if (wait > REQUEST_USEC || !await(r, fd, POLLOUT, end) ||
		    sendto(fd, request.at, request.len, MSG_NOSIGNAL, &to.any, sizeof(to)) < 0)
			return 0;
		if (type == SOCK_STREAM ||
		    (await(r, fd, POLLIN, start + wait) &&
		     (port != SSDP_PORT || recv(fd, reply, size, MSG_PEEK) >= 0)))
			break;
		/* A router with UPnP 1.0 may ignore or reject a unicast search.  The first try has
		 * still opened this device's firewall for the answer to a multicast one. */
		if (port == SSDP_PORT)
			to.four.sin_addr.s_addr = htonl(SSDP_GROUP);
	}
	while (len < size && (type == SOCK_STREAM || !len) && await(r, fd, POLLIN, end)) {
		const ssize_t got = recv(fd, (char *)reply + len, size - len, 0);

		if (got <= 0)
			break;
		len += (size_t)got;
	}
	return len;
}
