/* SPDX-License-Identifier: MIT */
/*
 * source.h - a peer that pieces are asked of: how near it is, how fast, and how much it may owe
 *
 * Both figures come from the answers themselves.  The rate is sampled as BBR does (Cardwell et al.,
 * 2016): what came between a question and its answer, over that time.  A source may owe twice what
 * it gives in a round trip, so a fast one is asked for twice as much with each, until its answers
 * begin to queue.  Times are monotonic, in usec.
 */
#ifndef SOURCE_H
#define SOURCE_H

#include "base/ratelimit.h"
#include "replica/step/event.h"

#define SOURCE_WINDOW_MIN (512u << 10) /* bytes asked and not here */
#define SOURCE_WINDOW_MAX (24u << 20)
#define SOURCE_SLACK_USEC 10000 /* on top of the round trip: both sides have other work */
#define SOURCE_LACKS_USEC 2000000 /* others are asked first for so long after its NO */
#define SOURCE_STALLS_USEC 5000000 /* and after it was late; one so long idle is tried again */
#define SOURCE_UNRESPONSIVE_USEC 2000000 /* without an answer to any request for a block */
#define SOURCE_NEAR_USEC 8000 /* the longest round trip to a nearby peer */

struct source {
	uint64_t peer; /* its session; 0: there is none */
	enum ratelimit_class class;
	uint32_t place; /* in its table */
	bool has_local_address;
	bool is_near; /* it also has a short round trip, so it is at this site */
	bool is_tunnel; /* its session runs through peerfs-reach */
	uint8_t quick_answers; /* in a row, while it is not near */
	bool has_lower_id; /* than this device */
	bool is_silent; /* it has not answered since it missed an inquiry */
	bool owes_answer; /* it has not answered since it got an inquiry */
	uint64_t owes_since; /* the time of the first such inquiry */
	bool has_timed_out; /* it has not answered since a request for a block was given up */
	uint32_t absences; /* its answers to inquiries that were WIRE_BLOCK_ABSENT, in a row */
	uint64_t inquired_at; /* last */
	uint32_t path_rtt; /* of the handshake, so without any queue or block; 0: unknown */
	bool blind; /* a helper: it cannot tell what a node stands for */
	bool measured; /* rtt and rate are no guesses */
	bool relays; /* it reaches members that this device does not */
	bool forwarded; /* its last block came from one of them */
	uint64_t rtt, rate; /* rate: bytes a second, never 0 */
	uint64_t debt, urgent; /* bytes that it owes; of them, for readers */
	uint64_t planned; /* bytes that wait for room here; the owner's to count */
	uint64_t
		reserved; /* bytes that have room, and wait for an inquiry; the owner counts them */
	uint64_t given; /* bytes, ever */
	uint64_t busy_usec, busy_bytes; /* the recent time with a debt, and what it gave in it */
	uint64_t busy_since; /* the start of the time that is not counted there yet */
	uint64_t asked_at, gave_at; /* last */
	uint64_t lacks_until, stalls_until;
	uint64_t partner_until; /* it is nearby, and wants the same blocks as this device */
	uint64_t backlog_until; /* it is a helper that is fetching many blocks */
};
struct source_table {
	struct source at[NODE_PEERS_MAX];
	uint32_t places; /* no entry from here on is in use */
};
struct source_set { /* of the entries of one table */
	uint64_t bits[NODE_PEERS_MAX / 64];
};
struct source_ask { /* one piece that it owes */
	uint64_t at, given;
	uint32_t bytes;
	bool urgent;
	bool alone; /* it owed nothing else */
	bool pushed; /* it was on its way before it was known here: its time says nothing */
};

static inline bool source_set_has(const struct source_set *set, const struct source *s)
{
	return set->bits[s->place / 64] >> s->place % 64 & 1;
}

void source_set_put(struct source_set *set, const struct source *s, bool is_member);
bool source_set_is_empty(const struct source_set *set);
/* Count the nearby peers that currently want the same blocks as this device. */
uint32_t source_partners(const struct source_table *table, uint64_t now);

struct source source_of(uint64_t peer, enum ratelimit_class c, bool blind, uint64_t now);
/* Decide whether a new source is near.  rtt_usec is 0 if it is unknown. */
void source_locate(struct source *s, bool has_local_address, uint32_t rtt_usec);
/* Note the time of an answer to a request that was sent once.  Quick ones make a source near. */
void source_answered(struct source *s, const struct source_ask *a, uint64_t now);
/* How long it would take for a piece of so many bytes, behind what it owes and is planned. */
uint64_t source_delay(const struct source *s, uint32_t bytes, bool urgent);
uint64_t source_busy(const struct source *s, uint32_t bytes); /* likewise, behind what it owes */
/* Return the average rate of the last seconds.  The field rate follows the peaks instead. */
uint64_t source_average_rate(const struct source *s);
bool source_has_room(const struct source *s, bool urgent, uint32_t partners);
/* Return true if it recently lacked a block, was late or missed an inquiry. */
bool source_doubt(const struct source *s, uint64_t now);
/* Return true if it leaves requests for blocks unanswered, although its session is still up. */
bool source_is_unresponsive(const struct source *s, uint64_t now);

struct source_ask source_ask(struct source *s, uint32_t bytes, bool urgent, uint64_t now);
void source_gave(struct source *s, const struct source_ask *a, uint64_t now);
void source_late(struct source *s, const struct source_ask *a, uint64_t now);
void source_owes_no_more(struct source *s, const struct source_ask *a); /* once for each */

#endif
