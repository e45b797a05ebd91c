/* SPDX-License-Identifier: MIT */
/* relay.h - forward blocks between members that have no session with each other */
#ifndef RELAY_H
#define RELAY_H

#include "replica/transfer/fetch.h"
#include "replica/transfer/supply.h"

#define RELAY_QUEUED_MAX 16384 /* blocks that wait for one session; further ones get NO */
#define RELAY_IN_FLIGHT_MAX 1024 /* blocks that are being fetched, for all sessions */
#define RELAY_RATE_PER_BLOCK (256u << 10) /* a rate limit allows one more in flight for each */

struct relay;
struct relay_config { /* all borrowed */
	struct kv *kv;
	struct roster *roster;
	struct spread *spread;
	struct fetch *fetch;
	struct supply *supply;
	const struct device_id *self;
};
struct relay_policy { /* zeroed: forward without a limit */
	bool off;
	uint64_t rate; /* bytes per second, or 0 */
};

/* Returns NULL if there is no memory. */
struct relay *relay_new(const struct relay_config *c);
void relay_free(struct relay *r); /* accepts NULL */
void relay_configure(struct relay *r, struct relay_policy policy);

/* Note that a member's session has had fetch_up(). */
void relay_up(struct relay *r);

/* Look at a CONTACTS before it is applied to the peer's contacts.  Returns true if it opens a route
 * to a member that has no session with this device. */
bool relay_on_contacts(struct relay *r, struct peer *from, const struct gossip *message);

/* Find a connected member that forwards the blocks of a device.  Returns false if there is none. */
bool relay_route(const struct relay *r, const struct device_id *to, struct device_id *ret_through);

/* Take a request for a block that is not stored here.  Returns false if it will not be forwarded,
 * and the caller must then answer it. */
bool relay_request(struct relay *r, struct peer *from, const struct hash *name, bool urgent);

/* Drop a member's request for a block, if there is one.  It gets no answer. */
void relay_cancel(struct relay *r, struct peer *from, const struct hash *name);

/* Answer the request of a WAITER_PEER.  sealed is the block if it has arrived without being stored,
 * and is otherwise empty. */
void relay_settled(struct relay *r, struct step *s, uint64_t waiter, const struct hash *name,
		   struct bytes sealed);

/* Start to fetch for others.  Call it before fetch_pump().  Returns ERR_NOMEM or ERR_IO. */
enum err relay_pump(struct relay *r, struct step *s) MUST_USE;
uint64_t relay_deadline(const struct relay *r);

#endif
