// SPDX-License-Identifier: MIT
/*
 * discover.c - devices on the same link find each other without knowing an address
 *
 * Whenever a device that we want is dialled, its folder is asked for on every link: by IPv4
 * broadcast and IPv6 link-local multicast.  So questions back off with the dials, and a daemon
 * that misses nobody is silent.  Whoever is in that folder answers the asker alone, and each dials
 * the other if it wants it.  A beacon proves nothing: it gives an address to try.
 *
 * Each family has two sockets.  All daemons of a machine hear questions on the known port; they
 * speak from a port of their own, for an answer to the shared one would reach just one of them.
 *
 * I1  one datagram is answered by at most one, of its length, to a source on one of our links
 * I2  an answer is never answered
 *
 * Loop thread only; called by link.c and dial.c.
 */
#include "base/ratelimit.h"
#include "codec/beacon.h"
#include "net/link_impl.h"
#include <stdlib.h>

#define SOURCE_BURST (2 * LINK_FOLDERS_MAX) /* datagrams looked at, of one source */
#define SOURCE_EVERY_MS 20
#define ALL_BURST 2048 /* and of all: a source is easily made up */
#define ALL_EVERY_MS 2

enum { FOUR, SIX, FAMILIES };
struct discover {
	struct link *link;
	struct sign_pair device;
	uint16_t udp_port, tcp_port;
	uv_udp_t hearing[FAMILIES], speaking[FAMILIES]; /* data NULL: not open */
	unsigned handles;
	struct nets nets;
	bool unsent; /* a question, since the last look: an address may not have been ready */
	struct budget sources;
	uint64_t all_ms; /* a bucket */
	uint64_t asked_ms[LINK_FOLDERS_MAX]; /* as link.folders */
	uint8_t came[BEACON_LEN + 1];
};

/* ---- speaking ---- */

static void beacon_for(struct discover *d, const struct folder_id *folder, bool answer,
		       uint8_t ret[BEACON_LEN])
{
	const struct beacon b = {answer, d->tcp_port, d->device.pub};
	uint8_t nonce[SEAL_NONCE];

	rng_bytes(&d->link->rng, nonce, sizeof(nonce));
	beacon_encode(ret, &b, folder, &d->device, nonce);
}

/* Anew for each link, or one who hears two of them would know that it is one device. */
static bool say(struct discover *d, const struct folder_id *folder, bool answer,
		const struct sockaddr *to)
{
	uv_udp_t *from = &d->speaking[to->sa_family == AF_INET6];
	uint8_t bytes[BEACON_LEN];
	const uv_buf_t buf = uv_buf_init((char *)bytes, sizeof(bytes));

	if (!from->data)
		return false;
	beacon_for(d, folder, answer, bytes);
	return uv_udp_try_send(from, &buf, 1, to) >= 0;
}

static void ask(struct discover *d, const struct folder_id *folder)
{
	for (unsigned k = 0; k < d->nets.count; k++) {
		const union nets_addr to = nets_everybody(&d->nets.at[k], d->udp_port);

		d->unsent |= !say(d, folder, false, &to.any);
	}
}

/* The folder in that place of the link's table; false: there is none. */
static bool folder_at(struct link *l, size_t k, struct link_folder_entry *ret)
{
	pthread_mutex_lock(&l->lock);
	*ret = l->folders[k];
	pthread_mutex_unlock(&l->lock);
	return ret->used;
}

void discover_ask(struct discover *d, uint32_t folder, uint64_t unless_ms)
{
	struct link_folder_entry f;

	for (size_t k = 0; d && d->nets.count && k < LINK_FOLDERS_MAX; k++) {
		const uint64_t now = uv_now(d->link->loop);

		if (!folder_at(d->link, k, &f) || f.no != folder)
			continue;
		if (!d->asked_ms[k] || now - d->asked_ms[k] >= unless_ms) {
			d->asked_ms[k] = now;
			ask(d, &f.id);
		}
		return;
	}
}

/* ---- hearing ---- */

static void heard(struct discover *d, const struct link_folder_entry *f, const struct beacon *b,
		  union nets_addr *from)
{
	if (device_equal(&b->device, &d->device.pub) || conn_busy(d->link, f->no, &b->device))
		return;
	if (!b->answer) /* I2 */
		(void)say(d, &f->id, true, &from->any);
	nets_set_port(from, b->port);
	dial_found(d->link, f->no, &b->device, &from->any);
}

static void on_alloc(uv_handle_t *h, size_t suggested, uv_buf_t *buf)
{
	struct discover *d = h->data;

	(void)suggested;
	*buf = uv_buf_init((char *)d->came, sizeof(d->came));
}

static void on_came(uv_udp_t *h, ssize_t len, const uv_buf_t *buf, const struct sockaddr *from,
		    unsigned flags)
{
	struct discover *d = h->data;
	const uint64_t now = uv_now(d->link->loop);
	struct link_folder_entry f;
	union nets_addr addr;
	struct beacon b;
	enum err e = ERR_NOENT;

	(void)buf, (void)flags;
	if (len != BEACON_LEN || !from)
		return;
	memcpy(&addr, from, from->sa_family == AF_INET6 ? sizeof(addr.six) : sizeof(addr.four));
	if (!nets_is_neighbour(&d->nets, &addr)) /* I1 */
		return;
	const struct budget_source source = budget_source(from);
	if (!budget_take(&d->sources, &source, now) ||
	    !ratelimit_take(&d->all_ms, ALL_BURST, ALL_EVERY_MS, now))
		return;
	for (size_t k = 0; e == ERR_NOENT && k < LINK_FOLDERS_MAX; k++)
		if (folder_at(d->link, k, &f))
			e = beacon_decode((struct bytes){d->came, BEACON_LEN}, &f.id, &b);
	if (!e)
		heard(d, &f, &b, &addr);
}

/* ---- the links ---- */

static bool has_name(const struct net *nets, unsigned count, const char *name)
{
	for (unsigned k = 0; k < count; k++)
		if (strcmp(nets[k].name, name) == 0)
			return true;
	return false;
}

bool discover_look(struct discover *d)
{
	struct nets now;

	/* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison): nets_list() zeroes it first */
	if (!d || nets_list(&now) || (!d->unsent && memcmp(&now, &d->nets, sizeof(now)) == 0))
		return false;
	for (unsigned k = 0; k < d->nets.count; k++) {
		const char *name = d->nets.at[k].name;

		if (!has_name(now.at, now.count, name) && !has_name(d->nets.at, k, name))
			report(REPORT_INFO,
			       "the network of %s is gone; no longer looking for computers there",
			       name);
	}
	memcpy(&d->nets, &now, sizeof(now));
	d->unsent = false;
	memset(d->asked_ms, 0, sizeof(d->asked_ms));
	return true;
}

/* ---- life ---- */

static void on_closed(uv_handle_t *h)
{
	struct discover *d = h->data;
	struct link *l = d->link;

	h->data = NULL;
	if (--d->handles)
		return;
	explicit_bzero(&d->device, sizeof(d->device));
	free(d);
	link_handle_closed(l);
}

/* One that cannot be bound stays open and idle, so that all end in one way. */
static int open_one(struct discover *d, uv_udp_t *h, int family, uint16_t port)
{
	union nets_addr any = {.six = {.sin6_family = AF_INET6, .sin6_port = htons(port)}};

	if (family == FOUR)
		any.four = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(port)};
	int r = uv_udp_init(d->link->loop, h);
	if (r)
		return r;
	h->data = d;
	d->handles++;
	r = uv_udp_bind(h, &any.any,
			(port ? UV_UDP_REUSEADDR : 0u) | (family == SIX ? UV_UDP_IPV6ONLY : 0u));
	if (!r && !port && family == FOUR)
		r = uv_udp_set_broadcast(h, 1);
	return r ? r : uv_udp_recv_start(h, on_alloc, on_came);
}

enum err link_discover(struct link *l, const struct sign_pair *device, uint16_t udp_port,
		       uint16_t tcp_port)
{
	struct discover *d = calloc(1, sizeof(*d));
	int failed = 0;

	assert(!l->discover && udp_port && tcp_port);
	if (!d)
		return fail(ERR_NOMEM);
	d->link = l;
	d->device = *device;
	d->udp_port = udp_port;
	d->tcp_port = tcp_port;
	d->sources.burst = SOURCE_BURST;
	d->sources.each_ms = SOURCE_EVERY_MS;
	rng_bytes(&l->rng, d->sources.secret, KEY_LEN);
	for (int family = FOUR; family < FAMILIES; family++) {
		const int hears = open_one(d, &d->hearing[family], family, udp_port);
		const int speaks = open_one(d, &d->speaking[family], family, 0);

		if (family == FOUR) /* a kernel may lack the other */
			failed = hears ? hears : speaks;
	}
	if (!d->handles) {
		explicit_bzero(&d->device, sizeof(d->device));
		free(d);
		return fail(link_err(failed));
	}
	l->discover = d;
	l->handles++;
	(void)discover_look(d);
	return failed ? fail(link_err(failed)) : ERR_OK;
}

void discover_free(struct discover *d)
{
	for (int family = FOUR; d && family < FAMILIES; family++) {
		if (d->hearing[family].data)
			uv_close((uv_handle_t *)&d->hearing[family], on_closed);
		if (d->speaking[family].data)
			uv_close((uv_handle_t *)&d->speaking[family], on_closed);
	}
}
