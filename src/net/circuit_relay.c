// SPDX-License-Identifier: MIT
/*
 * circuit_relay.c - the device in the middle of a circuit
 *
 * A CALL makes a circuit with two ends, each with a random ticket that goes to one device.  Each
 * device opens a new TCP connection and presents its ticket.  When both have, the relay copies
 * bytes between the two sockets, or for hole punching only tells each device the other's address.
 *
 * The relay buffers nothing.  It peeks at one socket, writes to the other, and then discards as
 * many bytes as were written.  TCP therefore carries back-pressure from end to end.
 *
 * I1  A circuit connects two members, or a joiner with an admin within the joiner's limits.
 * I2  A circuit ends with either device's session with the relay.  A revocation ends that session,
 *     and so does a broken path, which the other device then notices at once.
 * I3  A ticket works once.
 */
#include "net/circuit_relay.h"
#include "base/ratelimit.h"
#include "net/link_impl.h"
#include "os/clock.h"
#include "os/tcp.h"
#include <fcntl.h>
#include <netinet/tcp.h>
#include <unistd.h>

#define COPY_MAX (128u << 10)
#define COPY_MIN 1024
#define COPIES_PER_SECOND 50 /* under a rate limit, so that circuits take turns */
#define HALF_CLOSED_MS 10000

enum { CALLER, CALLEE, ENDS };

struct limit { /* shared by the circuits of one folder */
	uint32_t folder, users;
	uint64_t rate, full_usec;
};

struct end {
	struct circuit *circuit;
	uint64_t session;
	uint8_t ticket[CIRCUIT_TICKET_LEN];
	int fd; /* -1 until the ticket is claimed */
	uv_poll_t poll;
	int events; /* that poll waits for */
	uint64_t allowance; /* bytes that may still come from this end */
	uint64_t resume_ms; /* the rate limit stops reading until then; or 0 */
	bool blocked; /* its bytes wait until the other socket is writable */
	bool finished; /* it has sent its last byte */
};

struct circuit {
	struct circuit *next;
	struct circuit_relay *relay;
	struct link *link;
	struct limit *limit;
	struct circuit_message call;
	struct end ends[ENDS];
	uv_timer_t timer;
	uint64_t expires_ms;
	unsigned handles;
};

struct circuit_relay {
	struct link *link;
	struct circuit_relay_ops ops;
	struct circuit *circuits;
	struct limit limits[LINK_FOLDERS_MAX];
	uint8_t buffer[COPY_MAX];
};

struct circuit_relay *circuit_relay_new(struct link *l, const struct circuit_relay_ops *ops)
{
	struct circuit_relay *r = calloc(1, sizeof(*r));

	if (!r)
		return NULL;
	r->link = l;
	r->ops = *ops;
	return r;
}

void circuit_relay_send(struct link *l, uint64_t session, const struct circuit_message *m)
{
	struct wr w = {0};

	circuit_wire_encode(&w, m);
	if (w.bad)
		wr_fini(&w);
	else
		(void)!link_send(l, session, LINK_CONTROL, w.at, w.len);
}

static void decline(struct link *l, uint64_t session, const struct circuit_message *call,
		    enum circuit_reason reason)
{
	circuit_relay_send(l, session,
			   &(struct circuit_message){.type = CIRCUIT_DECLINE,
						     .kind = call->kind,
						     .device = call->device,
						     .reason = reason});
}

/* ---- the end of a circuit ---- */

static void release(struct circuit *c)
{
	struct link *l = c->link;

	if (--c->handles)
		return;
	free(c);
	link_handle_closed(l);
}

static void on_poll_closed(uv_handle_t *h)
{
	release(((struct end *)h->data)->circuit);
}

static void on_timer_closed(uv_handle_t *h)
{
	release(h->data);
}

static bool is_claimed(const struct circuit *c)
{
	return c->ends[CALLER].fd >= 0 && c->ends[CALLEE].fd >= 0;
}

static void destroy(struct circuit *c)
{
	struct circuit **at = &c->relay->circuits;

	while (*at != c)
		at = &(*at)->next;
	*at = c->next;
	c->limit->users--;
	for (struct end *e = c->ends; e < c->ends + ENDS; e++) {
		if (e->fd < 0)
			continue;
		uv_close((uv_handle_t *)&e->poll, on_poll_closed);
		(void)close(e->fd);
	}
	uv_close((uv_handle_t *)&c->timer, on_timer_closed);
}

/* Destroy a circuit, and tell a caller that still waits for it why. */
static void abandon(struct circuit *c, enum circuit_reason reason)
{
	if (!is_claimed(c))
		decline(c->link, c->ends[CALLER].session, &c->call, reason);
	destroy(c);
}

void circuit_relay_forget(struct circuit_relay *r, uint64_t session)
{
	for (struct circuit *c = r->circuits, *next; c; c = next) { /* I2 */
		next = c->next;
		if (c->ends[CALLER].session == session)
			destroy(c);
		else if (c->ends[CALLEE].session == session)
			abandon(c, CIRCUIT_ABSENT);
	}
}

void circuit_relay_review(struct circuit_relay *r)
{
	for (struct circuit *c = r->circuits, *next; c; c = next) {
		next = c->next;
		if (!r->ops.relays(r->ops.arg, c->limit->folder, &c->limit->rate))
			abandon(c, CIRCUIT_DISABLED);
	}
}

void circuit_relay_free(struct circuit_relay *r)
{
	for (struct circuit *c = r->circuits, *next; c; c = next) {
		next = c->next;
		destroy(c);
	}
	free(r);
}

/* ---- copying ---- */

static struct end *other_end(const struct end *e)
{
	struct end *ends = e->circuit->ends;

	return e == &ends[CALLER] ? &ends[CALLEE] : &ends[CALLER];
}

/* Count bytes that came from an end.  A limited end pauses after them, in turn with the others. */
static void charge(struct end *from, size_t bytes)
{
	struct limit *limit = from->circuit->limit;

	from->allowance -= bytes;
	if (!limit->rate)
		return;
	const uint64_t wait_usec = ratelimit_charge(&limit->full_usec, (uint32_t)bytes, COPY_MIN,
						    limit->rate, clock_usec());

	if (wait_usec >= 1000)
		from->resume_ms = uv_now(from->circuit->link->loop) + wait_usec / 1000;
}

/* Copy some bytes from an end to the other.  Returns false if the circuit must end. */
static bool copy(struct end *from)
{
	struct circuit *c = from->circuit;
	uint8_t *buffer = c->relay->buffer;
	const uint64_t share = c->limit->rate ? c->limit->rate / COPIES_PER_SECOND : COPY_MAX;
	const size_t most = (size_t)MIN(MAX(share, (uint64_t)COPY_MIN), (uint64_t)COPY_MAX);
	const int to = other_end(from)->fd;
	const ssize_t got = recv(from->fd, buffer, most, MSG_PEEK);

	if (got < 0)
		return errno == EAGAIN || errno == EINTR;
	if (got == 0) {
		from->finished = true;
		c->expires_ms = MIN(c->expires_ms, uv_now(c->link->loop) + HALF_CLOSED_MS);
		return shutdown(to, SHUT_WR) == 0 && !other_end(from)->finished;
	}
	if ((uint64_t)got > from->allowance) /* I1 */
		return false;
	const ssize_t sent = send(to, buffer, (size_t)got, MSG_NOSIGNAL);

	from->blocked = sent < got;
	if (sent < 0)
		return errno == EAGAIN || errno == EINTR;
	charge(from, (size_t)sent);
	return recv(from->fd, buffer, (size_t)sent, MSG_TRUNC) == sent;
}

static void watch(struct circuit *c);

static void on_poll(uv_poll_t *poll, int status, int events)
{
	struct end *e = poll->data;

	if (events & UV_WRITABLE)
		other_end(e)->blocked = false;
	if (status < 0 || ((events & UV_READABLE) && !copy(e)))
		destroy(e->circuit);
	else
		watch(e->circuit);
}

static void on_timer(uv_timer_t *timer)
{
	struct circuit *c = timer->data;
	const uint64_t now = uv_now(c->link->loop);

	if (now >= c->expires_ms) {
		abandon(c, CIRCUIT_UNANSWERED);
		return;
	}
	for (struct end *e = c->ends; e < c->ends + ENDS; e++)
		if (e->resume_ms <= now)
			e->resume_ms = 0;
	watch(c);
}

/* Wait for the sockets and the time with which the circuit can go on. */
static void watch(struct circuit *c)
{
	const uint64_t now = uv_now(c->link->loop);
	uint64_t due = c->expires_ms;

	for (struct end *e = c->ends; is_claimed(c) && e < c->ends + ENDS; e++) {
		const bool reads = !e->finished && !e->blocked && !e->resume_ms;
		const int events =
			(reads ? UV_READABLE : 0) | (other_end(e)->blocked ? UV_WRITABLE : 0);

		if (events != e->events)
			(void)uv_poll_start(&e->poll, events, on_poll);
		e->events = events;
		if (e->resume_ms)
			due = MIN(due, e->resume_ms);
	}
	if (due == UINT64_MAX)
		(void)uv_timer_stop(&c->timer);
	else
		(void)uv_timer_start(&c->timer, on_timer, due > now ? due - now : 0, 0);
}

/* ---- claims ---- */

/* Describe the other end.  The nearer device waits, so that both connect at the same moment. */
static bool introduce(const struct end *to, struct circuit_ready *ret)
{
	union nets_addr seen = {.six = {0}};
	socklen_t len = sizeof(seen);
	struct tcp_state own, other;

	if (getpeername(other_end(to)->fd, &seen.any, &len) < 0 || !tcp_state(to->fd, &own) ||
	    !tcp_state(other_end(to)->fd, &other))
		return false;
	if (seen.any.sa_family == AF_INET6) {
		memcpy(ret->address, &seen.six.sin6_addr, sizeof(ret->address));
		ret->port = ntohs(seen.six.sin6_port);
	} else {
		ret->address[10] = ret->address[11] = 0xff;
		memcpy(ret->address + 12, &seen.four.sin_addr, sizeof(seen.four.sin_addr));
		ret->port = ntohs(seen.four.sin_port);
	}
	const uint32_t lead_ms = (MAX(other.rtt_ms, own.rtt_ms) - own.rtt_ms) / 2;

	ret->delay_ms = (uint16_t)MIN(lead_ms, (uint32_t)CIRCUIT_DELAY_MAX_MS);
	return true;
}

/* Answer both claims.  Returns true if there are bytes to copy from now on. */
static bool open_circuit(struct circuit *c)
{
	const int on = 1, unsent = COPY_MAX;

	for (const struct end *e = c->ends; e < c->ends + ENDS; e++) {
		struct circuit_ready ready = {.port = 0};
		uint8_t answer[CIRCUIT_READY_LEN];

		if (c->call.kind == CIRCUIT_PUNCH && !introduce(e, &ready))
			return false;
		circuit_wire_put_ready(&ready, answer);
		(void)setsockopt(e->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
		(void)setsockopt(e->fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent, sizeof(unsent));
		(void)setsockopt(e->fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
		if (send(e->fd, answer, sizeof(answer), MSG_NOSIGNAL) != (ssize_t)sizeof(answer))
			return false;
	}
	c->expires_ms = c->call.kind == CIRCUIT_JOIN ? uv_now(c->link->loop) + CIRCUIT_JOINER_MS
						     : UINT64_MAX;
	return c->call.kind != CIRCUIT_PUNCH;
}

/* Compare in constant time. */
static bool has_ticket(const struct end *e, const uint8_t ticket[CIRCUIT_TICKET_LEN])
{
	unsigned difference = 0;

	for (size_t k = 0; k < CIRCUIT_TICKET_LEN; k++)
		difference |= (unsigned)(e->ticket[k] ^ ticket[k]);
	return difference == 0;
}

static struct end *find_end(struct circuit_relay *r, const uint8_t ticket[CIRCUIT_TICKET_LEN])
{
	for (struct circuit *c = r->circuits; c; c = c->next)
		for (struct end *e = c->ends; e < c->ends + ENDS; e++)
			if (e->fd < 0 && has_ticket(e, ticket)) /* I3 */
				return e;
	return NULL;
}

void circuit_relay_claim(struct circuit_relay *r, struct conn *c,
			 const uint8_t ticket[CIRCUIT_TICKET_LEN])
{
	struct end *e = find_end(r, ticket);
	uv_os_fd_t borrowed = -1;

	if (!e || uv_fileno((uv_handle_t *)&c->tcp, &borrowed))
		return;
	const int fd = fcntl(borrowed, F_DUPFD_CLOEXEC, 0);

	if (fd < 0)
		return;
	if (uv_poll_init(r->link->loop, &e->poll, fd)) {
		(void)close(fd);
		return;
	}
	e->fd = fd;
	e->poll.data = e;
	e->circuit->handles++;
	if (is_claimed(e->circuit) && !open_circuit(e->circuit))
		destroy(e->circuit);
	else
		watch(e->circuit);
}

/* ---- calls ---- */

static bool is_allowed(struct circuit_relay *r, const struct conn *from,
		       const struct circuit_message *m)
{
	const enum role callee = r->ops.role(r->ops.arg, from->folder, &m->device);

	if (from->route.path != LINK_DIRECT || conn_is_with(from, from->folder, &m->device))
		return false;
	if (m->kind == CIRCUIT_JOIN) /* I1 */
		return from->stranger && callee == ROLE_ADMIN;
	return !from->stranger && callee != ROLE_NONE &&
	       r->ops.role(r->ops.arg, from->folder, &from->who) != ROLE_NONE;
}

static bool is_within_rate(struct conn *from)
{
	const uint64_t now = uv_now(from->link->loop);

	if (from->stranger)
		return ratelimit_take(&from->circuits.calls_ms, CIRCUIT_JOINER_CALLS_BURST,
				      CIRCUIT_JOINER_CALL_EVERY_MS, now);
	return ratelimit_take(&from->circuits.calls_ms, CIRCUIT_CALLS_BURST, CIRCUIT_CALL_EVERY_MS,
			      now);
}

static bool has_room(const struct circuit_relay *r, const struct conn *from)
{
	unsigned all = 0, own = 0;

	for (const struct circuit *c = r->circuits; c; c = c->next) {
		all++;
		own += c->ends[CALLER].session == from->id;
	}
	return all < CIRCUIT_RELAY_MAX && own < (from->stranger ? 1 : CIRCUIT_RELAY_PER_CALLER);
}

static struct limit *find_limit(struct circuit_relay *r, uint32_t folder)
{
	struct limit *unused = NULL;

	for (struct limit *limit = r->limits; limit < r->limits + ARRAY_LEN(r->limits); limit++) {
		if (limit->folder == folder)
			return limit;
		if (!limit->users && !unused)
			unused = limit;
	}
	if (unused)
		*unused = (struct limit){.folder = folder};
	return unused;
}

static void issue_ticket(struct end *e, const struct conn *to, const struct conn *other)
{
	struct link *l = to->link;
	struct circuit_message m = {.type = CIRCUIT_TICKET,
				    .kind = e->circuit->call.kind,
				    .device = other->who,
				    .is_caller = e == &e->circuit->ends[CALLER],
				    .port = l->port};

	e->session = to->id;
	e->allowance = UINT64_MAX;
	if (m.kind == CIRCUIT_JOIN)
		e->allowance = m.is_caller ? CIRCUIT_JOINER_BYTES : CIRCUIT_INVITER_BYTES;
	rng_bytes(&l->rng, e->ticket, sizeof(e->ticket));
	memcpy(m.ticket, e->ticket, sizeof(m.ticket));
	circuit_relay_send(l, to->id, &m);
}

static enum circuit_reason grant(struct circuit_relay *r, struct conn *from,
				 const struct circuit_message *m)
{
	struct link *l = r->link;
	uint64_t rate = 0;

	if (!is_allowed(r, from, m))
		return CIRCUIT_FORBIDDEN;
	if (!r->ops.relays(r->ops.arg, from->folder, &rate))
		return CIRCUIT_DISABLED;
	const struct conn *to = conn_find(l, from->folder, &m->device);

	if (!to || to->stranger || to->route.path != LINK_DIRECT)
		return CIRCUIT_ABSENT;
	if (!(to->features & FEATURES_REQUIRED))
		return to->features_reported ? CIRCUIT_UNSUPPORTED : CIRCUIT_BUSY;
	struct limit *limit = find_limit(r, from->folder);
	struct circuit *c = limit && has_room(r, from) ? malloc(sizeof(*c)) : NULL;

	if (!c)
		return CIRCUIT_BUSY;
	*c = (struct circuit){.next = r->circuits,
			      .relay = r,
			      .link = l,
			      .limit = limit,
			      .call = *m,
			      .ends = {{.circuit = c, .fd = -1}, {.circuit = c, .fd = -1}},
			      .expires_ms = uv_now(l->loop) + l->times.half_open_ms,
			      .handles = 1};
	r->circuits = c;
	limit->users++;
	limit->rate = rate;
	(void)uv_timer_init(l->loop, &c->timer); /* cannot fail */
	c->timer.data = c;
	l->handles++;
	watch(c);
	issue_ticket(&c->ends[CALLER], from, to);
	issue_ticket(&c->ends[CALLEE], to, from);
	return CIRCUIT_GRANTED;
}

static bool can_stand_in(struct circuit_relay *r, const struct conn *c, const struct conn *joiner)
{
	if (c->state != CONN_UP || c->session || c->folder != joiner->folder || c->stranger)
		return false;
	if (c->route.path != LINK_DIRECT || !(c->features & FEATURES_REQUIRED))
		return false;
	if (c->id == joiner->circuits.called) /* the inviter has not answered */
		return false;
	return r->ops.role(r->ops.arg, c->folder, &c->who) == ROLE_ADMIN;
}

/* Offer a joiner the next admin: this device once, and then the connected ones in turn. */
static enum circuit_reason grant_any_admin(struct circuit_relay *r, struct conn *from)
{
	struct conn_circuits *state = &from->circuits;
	const struct conn *next = NULL;

	if (!state->was_offered_self &&
	    r->ops.role(r->ops.arg, from->folder, &r->link->self.device) == ROLE_ADMIN) {
		state->was_offered_self = true;
		return CIRCUIT_ASK_ME;
	}
	for (const struct conn *c = r->link->conns; c; c = c->next)
		if (c->id > state->offered && (!next || c->id < next->id) &&
		    can_stand_in(r, c, from))
			next = c;
	if (!next) {
		state->offered = 0;
		return CIRCUIT_ABSENT;
	}
	const enum circuit_reason reason = grant(
		r, from, &(struct circuit_message){.kind = CIRCUIT_JOIN, .device = next->who});

	if (reason != CIRCUIT_BUSY)
		state->offered = next->id;
	return reason;
}

static enum circuit_reason answer_call(struct circuit_relay *r, struct conn *from,
				       const struct circuit_message *m)
{
	if (!is_within_rate(from))
		return CIRCUIT_BUSY;
	if (m->kind != CIRCUIT_JOIN || !from->stranger || from->route.path != LINK_DIRECT)
		return grant(r, from, m);
	if (device_equal(&m->device, &LINK_ANYBODY))
		return grant_any_admin(r, from);
	const struct conn *inviter = conn_find(r->link, from->folder, &m->device);

	from->circuits.called = inviter ? inviter->id : 0;
	return grant(r, from, m);
}

void circuit_relay_call(struct circuit_relay *r, struct conn *from, const struct circuit_message *m)
{
	const enum circuit_reason reason = answer_call(r, from, m);

	if (reason != CIRCUIT_GRANTED)
		decline(r->link, from->id, m, reason);
}
