// SPDX-License-Identifier: MIT
/*
 * circuit_claim.c - turn a relay's ticket into a connection
 *
 *	CONNECTING --the claim is sent--> WAITING --the relay is ready--> adopted
 *	WAITING --the relay names an address--> DELAYING --> PUNCHING --connected--> adopted
 *
 * To punch a hole, both devices connect to each other at the same moment, each from the local port
 * with which it reached the relay.  A router that keeps one public port for each local port then
 * takes the other device's SYN for an answer, and TCP performs a simultaneous open (RFC 9293,
 * section 3.5).  Every claim has a new local port, so a failed attempt does not affect the next.
 */
#include "net/circuit_claim.h"
#include "net/link_impl.h"
#include <unistd.h>

enum state { CONNECTING, WAITING, DELAYING, PUNCHING };

struct watched { /* a socket; libuv releases its handle after the claim has moved on */
	uv_poll_t poll;
	struct link *link;
	struct circuit_claim *claim;
	int fd;
};

struct circuit_claim {
	struct circuit_claim *next, **list;
	struct link *link;
	enum state state;
	struct circuit_message ticket;
	struct conn_route route;
	struct watched *socket; /* or NULL */
	uv_timer_t timer;
	union nets_addr local, remote;
	uint8_t answer[CIRCUIT_READY_LEN];
	size_t answer_len;
};

static void on_poll_closed(uv_handle_t *h)
{
	struct watched *w = h->data;
	struct link *l = w->link;

	free(w);
	link_handle_closed(l);
}

static void on_timer_closed(uv_handle_t *h)
{
	struct circuit_claim *c = h->data;
	struct link *l = c->link;

	free(c);
	link_handle_closed(l);
}

/* Stop watching the socket, and return its descriptor. */
static int take_socket(struct circuit_claim *c)
{
	const int fd = c->socket->fd;

	uv_close((uv_handle_t *)&c->socket->poll, on_poll_closed);
	c->socket = NULL;
	return fd;
}

static void destroy(struct circuit_claim *c)
{
	struct circuit_claim **at = c->list;

	while (*at != c)
		at = &(*at)->next;
	*at = c->next;
	if (c->socket)
		(void)close(take_socket(c));
	uv_close((uv_handle_t *)&c->timer, on_timer_closed);
}

void circuit_claim_cancel_all(struct circuit_claim **list)
{
	for (struct circuit_claim *c = *list, *next; c; c = next) {
		next = c->next;
		destroy(c);
	}
}

static void adopt(struct circuit_claim *c)
{
	const int fd = take_socket(c);

	destroy(c);
	conn_adopt(c->link, fd, &c->route, c->ticket.is_caller);
}

static void on_poll(uv_poll_t *poll, int status, int events);

/* Start to connect from c->local to c->remote, and note the local address that was chosen. */
static bool start_connecting(struct circuit_claim *c)
{
	const sa_family_t family = c->remote.any.sa_family;
	socklen_t len = family == AF_INET6 ? sizeof(c->remote.six) : sizeof(c->remote.four);
	const int fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), on = 1;

	if (fd < 0)
		return false;
	struct watched *w = malloc(sizeof(*w));

	if (!w || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0 ||
	    bind(fd, &c->local.any, len) < 0 ||
	    (connect(fd, &c->remote.any, len) < 0 && errno != EINPROGRESS) ||
	    getsockname(fd, &c->local.any, &len) < 0 || uv_poll_init(c->link->loop, &w->poll, fd)) {
		free(w);
		(void)close(fd);
		return false;
	}
	w->poll.data = w;
	w->link = c->link;
	w->claim = c;
	w->fd = fd;
	c->socket = w;
	c->link->handles++;
	return uv_poll_start(&w->poll, UV_WRITABLE, on_poll) == 0;
}

static void on_timer(uv_timer_t *timer)
{
	struct circuit_claim *c = timer->data;

	if (c->state != DELAYING || !start_connecting(c)) {
		destroy(c);
		return;
	}
	c->state = PUNCHING;
	(void)uv_timer_start(&c->timer, on_timer, CIRCUIT_PUNCH_MS, 0);
}

static bool send_claim(struct circuit_claim *c)
{
	uint8_t claim[CIRCUIT_CLAIM_LEN];

	circuit_wire_put_claim(c->ticket.ticket, claim);
	c->state = WAITING;
	return send(c->socket->fd, claim, sizeof(claim), MSG_NOSIGNAL) == (ssize_t)sizeof(claim) &&
	       uv_poll_start(&c->socket->poll, UV_READABLE, on_poll) == 0;
}

/* Convert an IPv4 address that is mapped to IPv6 into a plain one. */
static void unmap(union nets_addr *a)
{
	if (a->any.sa_family != AF_INET6 || !IN6_IS_ADDR_V4MAPPED(&a->six.sin6_addr))
		return;
	struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = a->six.sin6_port};

	memcpy(&four.sin_addr, a->six.sin6_addr.s6_addr + 12, sizeof(four.sin_addr));
	a->four = four;
}

static bool prepare_punch(struct circuit_claim *c)
{
	struct circuit_ready ready;

	if (circuit_wire_get_ready(c->answer, &ready))
		return false;
	c->remote.six =
		(struct sockaddr_in6){.sin6_family = AF_INET6, .sin6_port = htons(ready.port)};
	memcpy(&c->remote.six.sin6_addr, ready.address, sizeof(ready.address));
	unmap(&c->remote);
	(void)close(take_socket(c));
	c->state = DELAYING;
	(void)uv_timer_start(&c->timer, on_timer, ready.delay_ms, 0);
	return c->remote.any.sa_family == c->local.any.sa_family;
}

/* Read the relay's answer, and no byte of the handshake that may follow it. */
static bool read_answer(struct circuit_claim *c)
{
	const ssize_t got = recv(c->socket->fd, c->answer + c->answer_len,
				 sizeof(c->answer) - c->answer_len, 0);

	if (got <= 0)
		return got < 0 && (errno == EAGAIN || errno == EINTR);
	c->answer_len += (size_t)got;
	if (c->answer_len < sizeof(c->answer))
		return true;
	if (c->ticket.kind == CIRCUIT_PUNCH)
		return prepare_punch(c);
	adopt(c);
	return true;
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
	struct circuit_claim *c = ((struct watched *)poll->data)->claim;

	(void)events;
	if (status == 0 && c->state == PUNCHING)
		adopt(c);
	else if (status < 0 || !(c->state == CONNECTING ? send_claim(c) : read_answer(c)))
		destroy(c);
}

/* A dialled session leads to the relay's port as this device must name it, which a router may
 * translate.  Only a session that the relay has dialled needs the port in the ticket. */
static bool find_relay(struct conn *relay, uint16_t port, union nets_addr *ret)
{
	int len = sizeof(*ret);

	if (uv_tcp_getpeername(&relay->tcp, &ret->any, &len))
		return false;
	unmap(ret);
	if (!relay->dialled)
		nets_set_port(ret, port);
	return true;
}

void circuit_claim_start(struct circuit_claim **list, struct conn *relay,
			 const struct circuit_message *ticket)
{
	struct link *l = relay->link;
	unsigned count = 0;

	for (const struct circuit_claim *c = *list; c; c = c->next)
		count++;
	struct circuit_claim *c = count < CIRCUIT_CLAIMS_MAX ? calloc(1, sizeof(*c)) : NULL;

	if (!c)
		return;
	c->next = *list;
	*list = c;
	c->list = list;
	c->link = l;
	c->ticket = *ticket;
	c->route = (struct conn_route){.path = ticket->kind == CIRCUIT_PUNCH ? LINK_PUNCHED
									     : LINK_RELAYED,
				       .folder = relay->folder,
				       .relay = relay->who,
				       .peer = ticket->device,
				       .joining = ticket->kind == CIRCUIT_JOIN};
	(void)uv_timer_init(l->loop, &c->timer); /* cannot fail */
	c->timer.data = c;
	l->handles++;
	(void)uv_timer_start(&c->timer, on_timer, l->times.half_open_ms, 0);
	const bool found = find_relay(relay, ticket->port, &c->remote);

	c->local.any.sa_family = c->remote.any.sa_family;
	if (!found || !start_connecting(c))
		destroy(c);
}
