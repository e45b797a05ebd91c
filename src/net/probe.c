// SPDX-License-Identifier: MIT
/*
 * probe.c - notice early that the path of a session no longer works
 *
 * A path breaks without notice when a device changes its address or a router loses its NAT table.
 * A session is "stalled" if it has bytes to deliver and no TCP segment has arrived on any of its
 * connections for LINK_PROBE_MS, or four round trips if that is longer.  The kernel is asked, not
 * the peer's daemon, so a peer that is busy or has paused the session does not look stalled.
 *
 * A stalled session stays open, and its device is dialled as if it were absent (dial.c).  Only a
 * completed handshake replaces it (meet.c).  A slow link delays the handshake as much as the old
 * session, which therefore survives.  Waiting reads survive too: they fail soon after the last
 * session has ended, and here up() follows down() at once.
 *
 * Every outgoing message starts a check.  A PING provides the bytes to deliver when the network
 * has changed, or when a download stops.  That PING is repeated while nothing answers or a message
 * is incomplete.  An idle session sets no timer here, except after a PING between two devices that
 * use the DHT: the kernel sends no keepalives while that PING is unacknowledged.
 *
 * A session is stalled at once if this device has joined a network without the session's local
 * address.  It then ends after LINK_RESUME_MS (conn.c), unless the address returns.
 *
 * Loop thread only.  Only probe_heard() makes a callback.
 */
#include "net/link_impl.h"
#include "os/addresses.h"
#include "os/tcp.h"

static bool state_of(const struct conn *c, struct tcp_state *ret)
{
	uv_os_fd_t fd;

	return c && c->state == CONN_UP && uv_fileno((const uv_handle_t *)&c->tcp, &fd) == 0 &&
	       tcp_state(fd, ret);
}

/* Update probe.stalled, and check again later unless everything has been delivered. */
static void check(struct conn *s, uint64_t now)
{
	struct probe *p = &s->probe;
	struct tcp_state control, bulk;

	if (p->lost_ms) {
		p->stalled = true;
		p->check_ms = now + LINK_PROBE_MS;
		return;
	}
	if (!state_of(s, &control) || !control.awaits_ack) {
		/* If the path is back but our PING has no answer, the peer's kernel may still be
		 * waiting to retransmit.  A new session is faster. */
		p->stalled = p->stalled && p->ping_ms && s->asked_ms;
		p->check_ms = p->stalled ? now + LINK_PROBE_MS : 0;
		return;
	}
	uint64_t silent_ms = MIN(now - p->since_ms, (uint64_t)control.silent_ms);
	for (size_t k = 0; k < LINK_BULK_MAX; k++)
		if (state_of(s->bulks.at[k], &bulk))
			silent_ms = MIN(silent_ms, (uint64_t)bulk.silent_ms);
	const uint64_t limit = MAX((uint64_t)LINK_PROBE_MS, 4 * (uint64_t)control.rtt_ms);

	p->stalled = silent_ms >= limit;
	p->check_ms = now + (p->stalled ? limit : limit - silent_ms);
}

void probe_sent(struct conn *s)
{
	struct probe *p = &s->probe;

	if (p->check_ms)
		return;
	p->since_ms = uv_now(s->link->loop);
	p->check_ms = p->since_ms + LINK_PROBE_MS;
	link_arm(s->link, p->check_ms);
}

void probe_expect(struct conn *s)
{
	s->probe.expects = true;
	s->probe.ping_ms = uv_now(s->link->loop) + LINK_PROBE_MS;
	link_arm(s->link, s->probe.ping_ms);
}

bool probe_has_lost_address(const struct conn *s)
{
	union nets_addr own, gateway;
	int len = sizeof(own);

	if (s->route.path == LINK_TUNNEL) /* peerfs-reach tests its tunnels. */
		return false;
	if (uv_tcp_getsockname(&s->tcp, &own.any, &len) != 0 || !nets_is_gone(&own))
		return false;
	/* A device without a network is likely to return to the same address. */
	return addresses_gateway(AF_INET, &gateway, &own) ||
	       addresses_gateway(AF_INET6, &gateway, &own);
}

void probe_note_address(struct conn *s, bool is_lost)
{
	struct probe *p = &s->probe;

	if (!is_lost) {
		p->lost_ms = 0;
		return;
	}
	if (p->lost_ms)
		return;
	p->lost_ms = p->since_ms = p->check_ms = uv_now(s->link->loop);
	link_arm(s->link, p->check_ms);
}

static bool is_receiving(const struct conn *c)
{
	return c && (c->read_len || c->in.part[LINK_BULK].open);
}

void probe_heard(struct conn *c)
{
	const struct link *l = c->link;
	struct conn *s = conn_session(c);
	const uint64_t now = uv_now(l->loop);

	if (!l->progress || c->state != CONN_UP || !s->announced)
		return;
	if (!is_receiving(c) || now < s->probe.progress_ms + LINK_PROGRESS_MS)
		return;
	const uint64_t bytes = s->received - s->probe.progress_bytes;

	s->probe.progress_ms = now;
	s->probe.progress_bytes += bytes;
	l->progress(l->ops.arg, s->id, bytes);
}

bool probe_wants_ping(struct conn *s, uint64_t now)
{
	struct probe *p = &s->probe;

	if (!p->ping_ms || now < p->ping_ms)
		return false;
	bool waiting = p->expects || s->asked_ms || is_receiving(s);
	for (size_t k = 0; k < LINK_BULK_MAX; k++)
		waiting = waiting || is_receiving(s->bulks.at[k]);
	p->expects = false;
	p->ping_ms = waiting ? now + LINK_PROBE_MS : 0;
	return waiting && !p->stalled;
}

bool probe_confirm_stall(struct conn *s)
{
	if (s->probe.stalled)
		check(s, uv_now(s->link->loop));
	return s->probe.stalled;
}

bool probe_tick(struct conn *s, uint64_t now)
{
	const bool was_stalled = s->probe.stalled;

	if (s->probe.check_ms && now >= s->probe.check_ms)
		check(s, now);
	return s->probe.stalled && !was_stalled;
}

uint64_t probe_due(const struct conn *s)
{
	const struct probe *p = &s->probe;

	return MIN(p->ping_ms ? p->ping_ms : UINT64_MAX, p->check_ms ? p->check_ms : UINT64_MAX);
}
