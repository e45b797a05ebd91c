/* SPDX-License-Identifier: MIT */
/*
 * contacts.h - the set of members with which a device has sessions
 *
 * An author sends its own bundles and acknowledgements to all its peers.  A device that knows a
 * peer's contacts therefore knows which ones it need not relay to that peer.  It also knows
 * whose blocks the peer can forward (transfer/relay.c).
 */
#ifndef PEERFS_CONTACTS_H
#define PEERFS_CONTACTS_H

#include "replica/step/step.h"

struct contacts { /* a zeroed struct is empty */
	uint64_t *ids; /* gossip_id() of each, ascending; owned */
	uint32_t count, room;
};

void contacts_fini(struct contacts *c);
bool contacts_has(const struct contacts *c, uint64_t id);

/* Add a member.  Returns ERR_MALFORMED if the set would exceed its limit, or ERR_NOMEM. */
enum err contacts_add(struct contacts *c, uint64_t id) MUST_USE;

/* Apply a CONTACTS message.  The errors are those of contacts_add(). */
enum err contacts_apply(struct contacts *c, const struct gossip *message) MUST_USE;

struct contacts_news {
	uint64_t session;
	uint64_t receiver; /* its id, which is left out */
	uint8_t flags; /* GOSSIP_CONTACTS_PUSH and GOSSIP_CONTACTS_FORWARDS */
	bool always; /* send a message even if the sets are equal */
};

/* Send the messages that turn old into new.  Returns ERR_NOMEM. */
enum err contacts_send(struct step *s, const struct contacts_news *news, const struct contacts *old,
		       const struct contacts *new) MUST_USE;

#endif
