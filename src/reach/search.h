/* SPDX-License-Identifier: MIT */
/*
 * search.h - the search for a UDP path to one other device
 *
 * This state machine has no socket and no clock.  The caller reports events, and calls search_run()
 * after each one and at the time that it last returned.  The caller publishes the search's record
 * whenever its edition changes.  Times are milliseconds of a monotonic clock.
 */
#ifndef SEARCH_H
#define SEARCH_H

#include "base/rng.h"
#include "reach/rendezvous.h"

#define SEARCH_NEVER UINT64_MAX
#define SEARCH_SHORT_TTL 5 /* passes the sender's own routers, but does not reach the peer's */
#define SEARCH_SPARE_SOCKETS 256
#define SEARCH_GUESSES_MAX 3500

enum search_state {
	SEARCH_CALLING, /* waiting for a record that has seen our nonce */
	SEARCH_PUNCHING, /* the peer's router is open for us, and normal probes are sent */
	SEARCH_CONNECTING, /* a path works, and the tunnel's handshake is running */
	SEARCH_CONNECTED,
	SEARCH_RESTING, /* a call has failed; waiting for the peer's call, or for a retry */
};

/* Our part in a port search, which finds a path through one symmetric NAT. */
enum search_ports {
	SEARCH_PORTS_NONE,
	SEARCH_PORTS_OPENING, /* Our NAT is symmetric: open a port for each spare socket. */
	SEARCH_PORTS_GUESSING, /* The peer's NAT is symmetric: try random ports. */
};

struct search_probe {
	struct reach_address to;
	bool is_short; /* with SEARCH_SHORT_TTL */
	bool is_from_spares; /* once from each spare socket, instead of from the published socket */
	struct bytes datagram;
};

struct search_context {
	uint64_t now_ms;
	struct rendezvous_place place; /* its ipv4 is unset until the DHT has told it */
	bool may_search_ports; /* no other search of this device is doing that */
	struct rng *rng;
	void (*send)(void *arg, const struct search_probe *probe);
	void *arg;
};

/* Only search.c writes these fields. */
struct search {
	uint8_t secret[REACH_SECRET_LEN];
	bool is_leader;
	enum search_state state;
	uint64_t since_ms; /* when the state was entered */

	struct rendezvous_record own; /* its nonce is 0 until the call has been published */
	uint32_t edition; /* grows with each change of own that must be published */
	struct rendezvous_record peer; /* the latest; its nonce is 0 if there is none */
	struct rendezvous_keys keys; /* valid while search_expects_packets() */

	uint64_t probe_at_ms;
	enum search_ports ports;
	uint64_t ports_since_ms, ports_at_ms;
	unsigned guesses;
	uint64_t ports_budget_usec; /* see ratelimit_charge() */

	enum reach_target_state outcome; /* of the last failed call */
	unsigned failures; /* calls in a row that the peer answered, but that found no path */
	uint64_t retry_at_ms, eager_until_ms;
	uint64_t moves_full_ms, news_full_ms; /* see ratelimit_take() */
};

void search_init(struct search *s, const struct reach_find *find, uint64_t now_ms);

/* Send the probes that are due, and return when to call again, or SEARCH_NEVER. */
uint64_t search_run(struct search *s, const struct search_context *context);

/* Take the peer's latest record.  If the state is SEARCH_CALLING afterwards, the peer is looking
 * for a new path. */
void search_read(struct search *s, const struct rendezvous_record *record, uint64_t now_ms);

/* Start again, because this computer has changed its network or has woken up.  A search that has a
 * tunnel is not affected. */
void search_moved(struct search *s, uint64_t now_ms);

/* Look sooner, because a read is waiting. */
void search_hurry(struct search *s, uint64_t now_ms);

/* Report that a tunnel was started, works, or has failed.  One that has failed may work again,
 * which ends the search for another. */
void search_tunnel_started(struct search *s, uint64_t now_ms);
void search_tunnel_up(struct search *s, uint64_t now_ms);
void search_tunnel_ended(struct search *s, uint64_t now_ms);

bool search_has_tunnel(const struct search *s);

/* Return true if both nonces are known, so that probes and packets of the tunnel can arrive. */
bool search_expects_packets(const struct search *s);

/* Return true if the peer's mailbox should be polled at a high rate. */
bool search_is_eager(const struct search *s, uint64_t now_ms);

/* Return true if the peer's answer is overdue.  That is so before search_report() says it. */
bool search_is_unanswered(const struct search *s, uint64_t now_ms);

/* Return the state to report to the daemon. */
enum reach_target_state search_report(const struct search *s, uint64_t now_ms);

#endif
