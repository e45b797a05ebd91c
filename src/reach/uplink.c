// SPDX-License-Identifier: MIT
/*
 * uplink.c - see uplink.h
 *
 * The file of nodes starts with a hash of the list of first nodes.  A user who replaces the public
 * ones therefore leaves the public DHT too.  The file is overwritten in place, because the worker
 * cannot create files.  Losing it costs only a look-up from the first nodes.
 */
#include "reach/uplink.h"
#include "base/hash.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/rand.h"
#include "reach/first_nodes.h"
#include "reach/mailboxes.h"
#include <fcntl.h>
#include <gnutls/crypto.h>

#define NODES_FILE "nodes"
#define SAVE_FIRST_MS 3000 /* after the first answer */
#define SAVE_MS (30 * 60000)
#define CHECK_ROUTE_MS 5000

static void on_send(void *arg, enum dht_socket which, struct endpoint to, struct bytes datagram)
{
	const struct uplink *u = arg;
	const struct udp_socket *socket = which == DHT_SOCKET_PUNCH ? u->punch : u->lookup;
	const struct reach_address address = reach_address_from_endpoint(to);

	if (socket)
		udp_send(socket, &address, datagram, 0);
}

static void on_value(void *arg, void *slot, struct bytes value)
{
	(void)arg;
	mailboxes_deliver(slot, value, clock_wall_ms());
}

static struct dht_id sha1(const uint8_t key[DHT_KEY_LEN])
{
	struct dht_id digest;
	const int error = gnutls_hash_fast(GNUTLS_DIG_SHA1, key, DHT_KEY_LEN, digest.b);

	assert(!error);
	return digest;
}

static void load_nodes(struct uplink *u)
{
	uint8_t file[HASH_LEN + DHT_SAVED_MAX];
	size_t len;

	if (fdio_read_some(u->nodes_fd, file, sizeof(file), 0, &len) || len < HASH_LEN)
		return;
	if (memcmp(file, u->list_hash.b, HASH_LEN) == 0)
		(void)!dht_load(u->dht, (struct bytes){file + HASH_LEN, len - HASH_LEN});
}

static void save_nodes(const struct uplink *u)
{
	uint8_t file[HASH_LEN + DHT_SAVED_MAX];
	const struct iovec whole = {file, HASH_LEN + dht_save(u->dht, file + HASH_LEN)};

	memcpy(file, u->list_hash.b, HASH_LEN);
	if (!fdio_write(u->nodes_fd, &whole, 1, 0))
		(void)!ftruncate(u->nodes_fd, (off_t)whole.iov_len);
}

bool uplink_init(struct uplink *u, const char *first_nodes)
{
	const struct dht_callbacks callbacks = {on_send, on_value, sha1, u};
	uint8_t seed[32];

	*u = (struct uplink){.resolver_fd = first_nodes_start(first_nodes), .has_route = true};
	rand_seed(seed);
	rng_init(&u->rng, seed);
	rand_seed(seed);
	u->dht = dht_new(&callbacks, seed);
	if (!u->dht || u->resolver_fd < 0)
		return false;
	hash_blake(bytes_text(first_nodes), &u->list_hash);
	u->nodes_fd = open(NODES_FILE, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (u->nodes_fd >= 0)
		load_nodes(u);
	return true;
}

void uplink_renew(struct uplink *u, uint64_t now_ms)
{
	/* The old sockets close later, so the new ones get other ports. */
	udp_unref(&u->punch);
	udp_unref(&u->ipv6);
	u->punch = udp_open_ipv4(&u->sockets);
	u->ipv6 = udp_open_ipv6(&u->sockets);
	if (!u->lookup)
		u->lookup = udp_open_ipv4(&u->sockets);
	u->has_route = udp_has_route();
	u->check_route_at_ms = now_ms + CHECK_ROUTE_MS;
	dht_network_changed(u->dht, now_ms);
}

void uplink_moved(struct uplink *u, uint64_t now_ms)
{
	u->resolve_at_ms = 0;
	u->has_resolving_failed = false;
	uplink_renew(u, now_ms);
}

bool uplink_has_new_route(struct uplink *u, uint64_t now_ms)
{
	if (u->has_route || now_ms < u->check_route_at_ms)
		return false;
	u->check_route_at_ms = now_ms + CHECK_ROUTE_MS;
	return udp_has_route();
}

static uint64_t run_resolver(struct uplink *u, const struct dht_facts *facts, uint64_t now_ms)
{
	if (!facts->needs_first_nodes || u->is_resolving)
		return DHT_NEVER;
	if (now_ms < u->resolve_at_ms)
		return u->resolve_at_ms;
	u->is_resolving = true;
	first_nodes_ask(u->resolver_fd);
	return DHT_NEVER;
}

bool uplink_read_resolver(struct uplink *u, uint64_t now_ms)
{
	struct endpoint nodes[DHT_FIRST_NODES_MAX];
	const int count = first_nodes_read(u->resolver_fd, nodes);

	if (count < 0)
		return false;
	if (count > 0)
		dht_set_first_nodes(u->dht, nodes, (size_t)count);
	u->is_resolving = false;
	u->has_resolving_failed = count == 0;
	u->resolve_at_ms = now_ms + DHT_RETRY_MS;
	return true;
}

static uint64_t run_saving(struct uplink *u, const struct dht_facts *facts, uint64_t now_ms)
{
	if (u->nodes_fd < 0 || facts->health != DHT_WORKING)
		return DHT_NEVER;
	if (u->save_at_ms == 0)
		u->save_at_ms = now_ms + SAVE_FIRST_MS;
	if (now_ms >= u->save_at_ms) {
		save_nodes(u);
		u->save_at_ms = now_ms + SAVE_MS;
	}
	return u->save_at_ms;
}

uint64_t uplink_run(struct uplink *u, bool is_used, uint64_t now_ms)
{
	const uint64_t dht_at = dht_run(u->dht, now_ms);
	const struct dht_facts facts = dht_facts(u->dht);
	const uint64_t resolve_at = is_used ? run_resolver(u, &facts, now_ms) : DHT_NEVER;
	const uint64_t save_at = run_saving(u, &facts, now_ms);
	const uint64_t route_at = u->has_route || !is_used ? DHT_NEVER : u->check_route_at_ms;

	return MIN(MIN(dht_at, resolve_at), MIN(save_at, route_at));
}

void uplink_receive(struct uplink *u, const struct udp_socket *socket,
		    const struct reach_address *from, struct bytes datagram, uint64_t now_ms)
{
	if (socket != u->punch && socket != u->lookup)
		return;
	(void)dht_receive(u->dht, socket == u->punch ? DHT_SOCKET_PUNCH : DHT_SOCKET_LOOKUP,
			  reach_address_to_endpoint(from), datagram, now_ms);
}

struct rendezvous_place uplink_place(const struct uplink *u)
{
	const struct dht_facts facts = dht_facts(u->dht);
	struct rendezvous_place place = {.mapped = u->mapped};

	if (facts.nat != DHT_NAT_UNKNOWN)
		place.ipv4 = reach_address_from_endpoint(facts.outside);
	if (u->ipv6)
		place.ipv6 = u->ipv6->local;
	return place;
}

enum reach_dht_state uplink_state(const struct uplink *u, bool is_used)
{
	const enum dht_health health = dht_facts(u->dht).health;

	if (health == DHT_WORKING)
		return REACH_DHT_ONLINE;
	if (!is_used)
		return REACH_DHT_IDLE;
	if (!u->has_route)
		return REACH_DHT_NO_NETWORK;
	if (health == DHT_UNTRIED)
		return REACH_DHT_STARTING;
	if (u->has_resolving_failed)
		return REACH_DHT_NO_NAMES;
	if (health == DHT_NO_NODES)
		return REACH_DHT_STARTING;
	return REACH_DHT_UDP_BLOCKED;
}
