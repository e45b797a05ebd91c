/* SPDX-License-Identifier: MIT */
/*
 * spread.h - the connected members: what each has, what is on its way to it, what it is owed
 *
 * Two members that meet tell each other which bundles and which roster they hold.  Each then sends
 * what the other lacks, in order of arrival, with at most SPREAD_WINDOW_BYTES unacknowledged.  A
 * bundle that the other had to drop is sent again when its vector stands still for
 * SPREAD_AGAIN_USEC.
 *
 * The first rule that applies to a new bundle decides:
 *
 * 1. Its author pushes it at once.
 * 2. The peer has a session with the author (contacts.h): it is announced with the next slow delta.
 * 3. The peer has chosen this device as one of its SPREAD_PUSHERS: it is pushed at once.
 * 4. It is announced with a quick delta, and the peer pulls it from one of the announcers.
 *
 * Whatever a peer still lacks after SPREAD_LAZY_USEC is pushed.  These rules therefore affect only
 * speed and traffic, never whether a bundle arrives.
 */
#ifndef SPREAD_H
#define SPREAD_H

#include "base/ratelimit.h"
#include "codec/features.h"
#include "replica/members/roster.h"
#include "replica/oplog/contacts.h"
#include "replica/oplog/vector_delta.h"

#define SPREAD_WINDOW_BYTES (4u << 20)
#define SPREAD_WINDOW_COUNT 1024
#define SPREAD_AGAIN_USEC (5u * 1000 * 1000)
/* Logs of which a peer has taken nothing so many times rest so long: the others must get by. */
#define SPREAD_STALLS 3
#define SPREAD_REST_USEC (60u * 1000 * 1000)
/* So often somebody is sent again what it asks for, before it waits. */
#define SPREAD_AGAIN_AHEAD 8

#define SPREAD_PUSHERS 2
#define SPREAD_QUICK_USEC UINT64_C(2000) /* a delta's delay, for each session of this device */
#define SPREAD_SLOW_USEC UINT64_C(100000) /* the same for a slow one */
#define SPREAD_SLOW_MAX_USEC UINT64_C(3000000)
#define SPREAD_LAZY_USEC (SPREAD_SLOW_MAX_USEC + 2000000)
#define SPREAD_PULL_USEC UINT64_C(500000) /* without a bundle, before another peer is asked */
#define SPREAD_CONTACTS_USEC UINT64_C(100000) /* between two updates of this device's contacts */
#define SPREAD_CONTACTS_BURST 16 /* updates that need not wait for that */
#define SPREAD_BACKLOG 16 /* bundles; a new peer that lacks more must pull them */

struct spread;
struct peer_roster { /* roster_sync.c */
	bool is_reported; /* for exceeding its quota */
	bool has_digest;
	bool differs; /* a repair is to follow, unless the digests agree by then */
	bool is_aligned; /* sent is known to be right */
	bool is_asked; /* it was sent our heads, and no records have come since */
	bool is_owed; /* the rate limit has delayed an answer, which starts at owed_from */
	struct hash digest; /* the last that it sent */
	struct hash repaired; /* its digest at the last repair */
	uint32_t sent; /* it has, or was sent, this many of our roster's first records */
	uint32_t owed_from;
	uint64_t push_usec; /* when to pass on records of others; 0: there are none */
	uint64_t ask_usec; /* when to send our heads, if differs */
	uint64_t spent_usec; /* the rate limit is used up until then */
};
struct peer_cards { /* node_cards.c */
	bool is_greeted, has_digest;
	bool has_dropped; /* it sent the card of an unknown device */
	uint32_t dropped_at; /* the roster's size then */
	uint32_t removals; /* of cards, when it was last sent the index or was greeted */
	bool is_owed_all; /* its index came while the rate limit was used up */
	uint64_t sent; /* it has, or was sent, the cards up to this serial */
	uint64_t spent_usec; /* the rate limit is used up until then */
};
struct peer_keep { /* node_helpers.c */
	/* The last WIRE_KEEP_STATE of a helper.  The generation is 0 until one has come. */
	uint64_t generation, promise;
	bool full;
	uint64_t told; /* on a helper: the serial of the last state that the peer was sent */
};
struct peer_store { /* node_stores.c */
	bool is_greeted; /* it was sent the states of the keepers */
	bool has_stopped; /* set by spread_set_stopped() */
	uint64_t waits_usec; /* it gets the answers to checks until then */
	uint64_t silent_usec; /* node_receipts.c does not ask it until then */
};
struct peer_checkpoint { /* checkpoint/reports.c */
	bool is_greeted, has_index, has_answered;
	uint64_t sent; /* it has, or was sent, the reports up to this change */
	uint32_t dropped_at; /* the roster's size when it sent a report of a stranger; or 0 */
};
struct peer {
	uint64_t session;
	struct device_id device;
	uint32_t clock_told; /* struct node_clock: the version that it was sent */
	bool accepted, indirect; /* as in EV_UP */
	struct device_id relay;
	bool joining; /* it asks to join: nothing is told */
	bool is_too_old; /* as in EV_UP */
	bool we_join; /* it is asked to let us in */
	bool is_unverified; /* with joining: it is asked in place of the issuer; see stand_in.h */
	uint64_t features; /* codec/features.h; 0 until EV_FEATURES */
	bool greeted; /* its vector is known */
	bool may_be_dead; /* nothing has arrived since a suspend: node_contact.c */
	bool owes; /* our vector has changed since it was told */
	const struct vector *asked; /* the highest head of each log that caused a request; owned */
	uint8_t hash[64], secret[32];
	const struct vector *theirs; /* owned */
	struct vector_delta_base received; /* its last VECTOR, with the deltas since */
	struct contacts contacts;
	bool has_sent_contacts; /* so its vector names the changes that it made before the session
				 */
	bool offers_forwarding; /* GOSSIP_CONTACTS_FORWARDS: transfer/relay */
	struct peer_roster roster;
	struct peer_cards cards;
	struct peer_keep keep;
	struct peer_store store;
	uint32_t notices_told; /* the serial of the notices that it was sent: node_notices.c */
	bool knows_heard; /* it was sent the times of node_heard.c */
	struct peer_checkpoint checkpoint;
	uint64_t cursor; /* the next arrival to look at for it */
	enum { PAGING_DUE, PAGING_WAITS, PAGING_DONE } paging; /* to a helper: transfer/mirror */
	uint32_t no_helper_at; /* the roster's size when it was last found to be no helper */
	struct hash paged; /* the last name that it was offered so */
	uint32_t list_request; /* the last that this helper has sent it: transfer/prune.c */
	uint64_t collections_told; /* of this device, to a helper: node_lists.c */
	bool page_came; /* from it, and is not answered yet */
	bool overflowed; /* it has offered what could not be noted */
	uint64_t unasked; /* bytes of pieces that it sent unasked, and was not charged for yet */
	enum ratelimit_class class;
	bool is_tunnel; /* the session runs through peerfs-reach */
	bool has_local_address; /* the session is direct, to a private address or this subnet */
	uint32_t rtt_usec; /* as in EV_UP */
	uint32_t queued; /* pieces for it: transfer/supply */
	uint32_t forwards; /* its requests that wait in transfer/relay */
	uint64_t lacked_usec; /* when it last wanted what is not here, or told of what it got; or 0
			       */
	uint64_t patch_work_usec; /* the limit on making patches for it: ratelimit_charge() */
	uint32_t wrong; /* pieces that were not what was asked for */
	uint64_t fetched, served; /* bytes of pieces */
};

static inline bool spread_takes_states(const struct peer *p)
{
	return p->greeted && !p->joining && !p->we_join;
}

struct spread *spread_new(struct log *l, struct roster *r);
void spread_free(struct spread *p); /* accepts NULL */
enum err spread_up(struct spread *p, const struct peer *new,
		   struct peer **ret) MUST_USE; /* ERR_FULL */
void spread_down(struct spread *p, uint64_t session);
struct peer *spread_find(struct spread *p, uint64_t session); /* NULL: none */
uint32_t spread_count(const struct spread *p);
struct peer *spread_at(struct spread *p, uint32_t i);

/* Tell a member what we have; at once. */
enum err spread_greet(struct spread *p, struct step *s, struct peer *to) MUST_USE;
enum err spread_vector(struct spread *p, struct step *s, struct peer *from,
		       struct vector *take_applied, const struct hash *roster) MUST_USE;
/* Ask a member (NULL: all) for all of a log behind what is named, though some of it is held: it may
 * hold other bundles. */
enum err spread_again(struct spread *p, struct step *s, const struct peer *from,
		      struct where held) MUST_USE;
/* Look for forks in the heads of a member's last vector, and ask once for each branch that is
 * missing here.  Only the side with at least as much of a log can tell. */
enum err spread_compare_heads(struct spread *p, struct step *s, struct peer *with) MUST_USE;
/* A bundle came from that peer, so it has it. */
enum err spread_came(struct spread *p, struct peer *from, struct where in) MUST_USE;
/* Handle a member's PULL and CONTACTS messages.  The latter may be ERR_MALFORMED. */
void spread_on_pull(struct spread *p, struct peer *from);
enum err spread_on_contacts(struct spread *p, const struct step *s, struct peer *from,
			    const struct gossip *message) MUST_USE;
/* Tell the peers whether this device forwards blocks.  At first it does. */
void spread_set_forwards(struct spread *p, bool forwards);
/* Note that a peer's store has stopped.  It is no longer reported as a contact. */
void spread_set_stopped(struct spread *p, struct peer *peer);
/* The log was made again: arrivals, and bundles of logs that forked, have other numbers. */
enum err spread_renumbered(struct spread *p) MUST_USE;
/* What we have applied has changed: everybody is told, at the end of the step or in a delta. */
void spread_owe(struct spread *p);
/* At the end of a step: send what may be sent, and what is owed. */
/* Delay the first CONTACTS to a new peer, because this device has records that are in no bundle
 * yet. The peer takes that message as the sign that it knows of all earlier changes. */
void spread_delay_contacts(struct spread *p, const struct peer *to);
/* End those delays.  The peers get the current vector first. */
void spread_release_contacts(struct spread *p, const struct step *s);
enum err spread_pump(struct spread *p, struct step *s) MUST_USE;
void spread_tick(struct spread *p, struct step *s);
uint64_t spread_deadline(const struct spread *p);
bool spread_listening(const struct spread *p); /* a greeted member is connected */
bool spread_unacked(const struct spread *p); /* bundles are on their way */

#endif
