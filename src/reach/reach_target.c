// SPDX-License-Identifier: MIT
/*
 * reach_target.c - see reach_target.h
 *
 * The leader chooses the path: it starts the tunnel where the first valid probe came from.  The
 * other side answers each valid probe, and accepts the tunnel on any of its sockets.
 *
 * While a tunnel is stalled, the peer's mailbox is polled already, because a peer that has moved
 * calls at once.  That call, or a longer silence, starts a search for another path.  The old tunnel
 * stays until one is found, and ends the search if it recovers first.  So a target can have a
 * tunnel although search_has_tunnel() is false.
 */
#include "reach/reach_target.h"
#include "os/clock.h"

static uint64_t ms_of(uint64_t usec)
{
	return usec / 1000;
}

struct target *target_new(struct uplink *uplink, const struct reach_message *find,
			  uint64_t now_usec)
{
	struct target *t = calloc(1, sizeof(*t));

	if (!t)
		return NULL;
	t->uplink = uplink;
	search_init(&t->search, &find->find, ms_of(now_usec));
	mailboxes_init(&t->mailboxes, uplink->dht, &find->find);
	target_find(t, find);
	return t;
}

static void close_spares(struct target *t)
{
	while (t->spare_count > 0)
		udp_unref(&t->spares[--t->spare_count]);
}

void target_free(struct target *t, uint64_t now_usec)
{
	tunnel_free(t->tunnel, now_usec);
	close_spares(t);
	mailboxes_fini(&t->mailboxes);
	explicit_bzero(t, sizeof(*t));
	free(t);
}

void target_find(struct target *t, const struct reach_message *find)
{
	t->id = find->id;
	t->polling = find->find.polling;
	t->is_reported = false;
	if (t->tunnel)
		tunnel_set_draining(t->tunnel, false);
}

void target_forget(struct target *t)
{
	t->id = 0;
	mailboxes_withdraw(&t->mailboxes);
	mailboxes_fini(&t->mailboxes);
	if (t->tunnel)
		tunnel_set_draining(t->tunnel, true);
}

void target_moved(struct target *t, uint64_t now_usec)
{
	search_moved(&t->search, ms_of(now_usec));
	if (t->tunnel)
		tunnel_doubt(t->tunnel, now_usec);
}

bool target_is_looking(const struct target *t)
{
	return t->id != 0 && (!t->tunnel || tunnel_state(t->tunnel) != TUNNEL_UP);
}

bool target_is_eager(const struct target *t, uint64_t now_usec)
{
	return target_is_looking(t) && (t->tunnel || search_is_eager(&t->search, ms_of(now_usec)));
}

/* ---- packets ---- */

static void set_tunnel(struct target *t, struct tunnel *tunnel, uint64_t now_usec)
{
	assert(!search_has_tunnel(&t->search));
	if (!tunnel)
		return;
	tunnel_free(t->tunnel, now_usec);
	t->tunnel = tunnel;
	search_tunnel_started(&t->search, ms_of(now_usec));
}

bool target_receive(struct target *t, const struct tunnel_path *path, struct bytes datagram,
		    uint64_t now_usec)
{
	const struct rendezvous_keys *keys = &t->search.keys;

	if (t->tunnel && tunnel_owns(t->tunnel, datagram)) {
		tunnel_receive(t->tunnel, path, datagram, now_usec);
		return true;
	}
	if (t->id == 0 || search_has_tunnel(&t->search) || !search_expects_packets(&t->search))
		return false;
	if (rendezvous_is_for_tunnel(keys, datagram)) {
		if (!t->search.is_leader)
			set_tunnel(t, tunnel_accept(path, keys, datagram, now_usec), now_usec);
		return true;
	}
	if (!rendezvous_is_probe(keys, datagram))
		return false;
	if (t->search.is_leader)
		set_tunnel(t, tunnel_connect(path, keys, now_usec), now_usec);
	else
		udp_send(path->socket, &path->peer, BYTES_OF(keys->own_probe), 0);
	return true;
}

static void send_probe(void *arg, const struct search_probe *probe)
{
	struct target *t = arg;
	struct uplink *uplink = t->uplink;
	const int ttl = probe->is_short ? SEARCH_SHORT_TTL : 0;

	if (!probe->is_from_spares) {
		const struct udp_socket *socket =
			reach_address_is_ipv4(&probe->to) ? uplink->punch : uplink->ipv6;

		if (socket)
			udp_send(socket, &probe->to, probe->datagram, ttl);
		return;
	}
	while (t->spare_count < SEARCH_SPARE_SOCKETS &&
	       (t->spares[t->spare_count] = udp_open_ipv4(&uplink->sockets)))
		t->spare_count++;
	for (unsigned i = 0; i < t->spare_count; i++)
		udp_send(t->spares[i], &probe->to, probe->datagram, ttl);
}

/* ---- running ---- */

/* Return true if the search counts on a tunnel that has failed. */
static bool has_lost_tunnel(const struct target *t)
{
	if (!search_has_tunnel(&t->search))
		return false;
	return tunnel_state(t->tunnel) == TUNNEL_SILENT || tunnel_state(t->tunnel) == TUNNEL_ENDED;
}

void target_update(struct target *t, uint64_t now_usec)
{
	const uint64_t now_ms = ms_of(now_usec);
	struct rendezvous_record record;

	if (mailboxes_read(&t->mailboxes, &record))
		search_read(&t->search, &record, now_ms);
	if (!t->tunnel)
		return;
	const enum tunnel_state state = tunnel_state(t->tunnel);
	const struct udp_socket *socket = tunnel_path(t->tunnel)->socket;

	if (has_lost_tunnel(t))
		search_tunnel_ended(&t->search, now_ms);
	if (state == TUNNEL_UP && t->search.state != SEARCH_CONNECTED) {
		search_tunnel_up(&t->search, now_ms);
		mailboxes_withdraw(&t->mailboxes);
	}
	if (search_has_tunnel(&t->search))
		return;
	t->has_spent_socket |=
		t->id != 0 && (socket == t->uplink->punch || socket == t->uplink->ipv6);
	if (state == TUNNEL_HANDSHAKE || state == TUNNEL_ENDED) {
		tunnel_free(t->tunnel, now_usec);
		t->tunnel = NULL;
	}
}

/* Returns the time of the next call in milliseconds. */
static uint64_t run_search(struct target *t, bool may_search_ports, uint64_t now_ms)
{
	const struct search_context context = {.now_ms = now_ms,
					       .place = uplink_place(t->uplink),
					       .may_search_ports = may_search_ports,
					       .rng = &t->uplink->rng,
					       .send = send_probe,
					       .arg = t};
	const bool was_punching = t->search.state == SEARCH_PUNCHING;
	const uint64_t next_ms = search_run(&t->search, &context);

	if (was_punching && t->search.state == SEARCH_RESTING)
		t->has_spent_socket |= t->search.outcome == REACH_NO_PATH;
	if (t->search.ports != SEARCH_PORTS_OPENING)
		close_spares(t);
	return next_ms;
}

static uint32_t poll_interval(const struct target *t, struct target_share share, uint64_t now_usec)
{
	if (!target_is_looking(t))
		return 0;
	return target_is_eager(t, now_usec) ? share.eager_interval_ms : share.idle_interval_ms;
}

/* Returns the milliseconds until the next call. */
static int64_t run_mailboxes(struct target *t, struct target_share share, uint64_t now_usec)
{
	/* The check costs look-ups. */
	const bool checks_clock =
		t->polling == REACH_POLL_OFTEN && search_is_unanswered(&t->search, ms_of(now_usec));
	const int64_t wall_ms = clock_wall_ms();

	if (t->published != t->search.edition && t->search.own.nonce != 0) {
		t->published = t->search.edition;
		mailboxes_publish(&t->mailboxes, &t->search.own, &t->uplink->rng, wall_ms);
	}
	mailboxes_check_clock(&t->mailboxes, checks_clock, &t->uplink->rng, wall_ms);
	return mailboxes_run(&t->mailboxes, poll_interval(t, share, now_usec), &t->uplink->rng,
			     wall_ms);
}

uint64_t target_run(struct target *t, struct target_share share, uint64_t now_usec)
{
	const uint64_t now_ms = ms_of(now_usec);
	const uint64_t tunnel_at = t->tunnel ? tunnel_run(t->tunnel, now_usec) : UINT64_MAX;

	assert(t->tunnel || !search_has_tunnel(&t->search));
	if (t->tunnel && (tunnel_state(t->tunnel) == TUNNEL_ENDED || has_lost_tunnel(t)))
		return now_usec;
	if (t->id == 0)
		return tunnel_at;
	const uint64_t search_at_ms = run_search(t, share.may_search_ports, now_ms);
	const uint64_t mailboxes_at_ms = now_ms + (uint64_t)run_mailboxes(t, share, now_usec);

	return MIN(tunnel_at, MIN(search_at_ms, mailboxes_at_ms) * 1000);
}

/* ---- messages ---- */

static enum reach_target_state decide_state(const struct target *t, const struct reach_self *self,
					    uint64_t now_usec)
{
	const enum reach_target_state state = search_report(&t->search, ms_of(now_usec));

	if (state == REACH_CONNECTED)
		return state;
	if (self->dht == REACH_DHT_NO_NETWORK)
		return REACH_NO_DHT;
	/* A gap in reception looks like a blocked network, and must not fail the waiting reads. */
	if (reach_protocol_is_promising(state))
		return state;
	if (self->dht == REACH_DHT_NO_NAMES || self->dht == REACH_DHT_UDP_BLOCKED)
		return REACH_NO_DHT;
	if (state != REACH_NO_RECORD && state != REACH_NO_ANSWER)
		return state;
	if (self->is_clock_wrong || mailboxes_has_wrong_clock(&t->mailboxes))
		return REACH_WRONG_CLOCK;
	return state;
}

bool target_next_message(struct target *t, const struct reach_self *self, uint64_t now_usec,
			 struct reach_message *ret)
{
	if (t->id == 0)
		return false;
	const struct reach_target current = {decide_state(t, self, now_usec),
					     t->search.peer.place.mapped};

	if (!t->is_reported || current.state != t->reported.state ||
	    !reach_address_equal(&current.mapped, &t->reported.mapped)) {
		t->is_reported = true;
		t->reported = current;
		*ret = (struct reach_message){.type = REACH_TARGET, .id = t->id, .target = current};
		return true;
	}
	*ret = (struct reach_message){.type = REACH_INCOMING, .id = t->id};
	return current.state == REACH_CONNECTED && tunnel_next_incoming(t->tunnel);
}
