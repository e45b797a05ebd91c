/* SPDX-License-Identifier: MIT */
/*
 * ack_gossip.h - the latest acknowledgement of each member, and its exchange with the peers
 *
 * A device sends its own acknowledgement to all its peers.  A peer is only told of those other ones
 * whose authors are not among its contacts, and requests each from one device.  Checksums at the
 * start of a session exclude the acknowledgements that both sides have.
 *
 * Most acknowledgements repeat the vector that their sender has announced anyway.  These are sent
 * in the short form (codec/ack.h), and whole only if the peer asks again.
 *
 * This module neither verifies acknowledgements nor interprets them; stable.c does.
 */
#ifndef PEERFS_ACK_GOSSIP_H
#define PEERFS_ACK_GOSSIP_H

#include "codec/ack.h"
#include "replica/oplog/spread.h"

#define ACK_GOSSIP_RELAY_USEC UINT64_C(20000000) /* by then, the author has usually sent it */
#define ACK_GOSSIP_ANNOUNCE_USEC UINT64_C(100000) /* from its arrival until one is announced */
#define ACK_GOSSIP_REQUEST_USEC UINT64_C(2000000) /* until a request goes to another peer */
#define ACK_GOSSIP_SENDS_MAX 16 /* to one peer in one step */

struct ack_gossip;

struct ack_gossip_config { /* all borrowed */
	struct log *log;
	struct roster *roster;
	struct spread *spread;
	const struct folder_id *folder;
	const struct device_id *self;
};

/* Returns NULL if there is no memory. */
struct ack_gossip *ack_gossip_new(const struct ack_gossip_config *c);
void ack_gossip_free(struct ack_gossip *g); /* accepts NULL */

/* Return a device's latest acknowledgement, or no bytes.  It is borrowed until the next one. */
struct bytes ack_gossip_latest(const struct ack_gossip *g, const struct device_id *by);

/*
 * Replace a device's acknowledgement.  raw is the encoding of a.  came_usec is the time of its
 * arrival, or 0 if it was loaded or is this device's.  Returns ERR_NOMEM.
 */
enum err ack_gossip_put(struct ack_gossip *g, const struct ack *a, struct bytes raw,
			uint64_t came_usec) MUST_USE;

/* Note that a peer has a device's acknowledgement with that clock.  Returns ERR_NOMEM. */
enum err ack_gossip_peer_has(struct ack_gossip *g, const struct peer *p, const struct device_id *by,
			     uint64_t clock) MUST_USE;

/* Request an acknowledgement whose short form could not be expanded.  Returns ERR_NOMEM. */
enum err ack_gossip_request_whole(struct ack_gossip *g, const struct peer *from,
				  const struct ack_short *a) MUST_USE;

/* Handle a member's ACK_INDEX.  Returns ERR_NOMEM. */
enum err ack_gossip_on_index(struct ack_gossip *g, const struct peer *from,
			     const struct gossip *index) MUST_USE;

/* Note that a peer has lost sessions, so that it may lack the acknowledgements of those members. */
void ack_gossip_contacts_lost(struct ack_gossip *g, const struct peer *p);

/*
 * Send the acknowledgements, announcements and requests that are due.  With flush_blocks, stored
 * blocks are made durable before this device's own acknowledgement leaves.  *due is lowered to the
 * time of the next call.  Returns ERR_NOMEM.
 */
enum err ack_gossip_pump(struct ack_gossip *g, struct step *s, bool flush_blocks,
			 uint64_t *due) MUST_USE;

#endif
