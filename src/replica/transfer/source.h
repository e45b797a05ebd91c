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

#define SOURCE_WINDOW_MIN (512u << 10) /* bytes asked and not here */
#define SOURCE_WINDOW_MAX (24u << 20)
#define SOURCE_SLACK_USEC 10000 /* on top of the round trip: both sides have other work */
#define SOURCE_LACKS_USEC 2000000 /* others are asked first for so long after its NO */
#define SOURCE_STALLS_USEC 5000000 /* and after it was late; one so long idle is tried again */

struct source {
	uint64_t peer; /* its session; 0: there is none */
	enum ratelimit_class class;
	bool blind; /* a helper: it cannot tell what a node stands for */
	bool measured; /* rtt and rate are no guesses */
	bool relays; /* it reaches members that this device does not */
	bool forwarded; /* its last block came from one of them */
	uint64_t rtt, rate; /* rate: bytes a second, never 0 */
	uint64_t debt, urgent; /* bytes that it owes; of them, for readers */
	uint64_t planned; /* bytes that wait for room here; the owner's to count */
	uint64_t given; /* bytes, ever */
	uint64_t asked_at, gave_at; /* last */
	uint64_t lacks_until, stalls_until;
};
struct source_ask { /* one piece that it owes */
	uint64_t at, given;
	uint32_t bytes;
	bool urgent;
	bool alone; /* it owed nothing else */
	bool pushed; /* it was on its way before it was known here: its time says nothing */
};

struct source source_of(uint64_t peer, enum ratelimit_class c, bool blind, uint64_t now);
/* How long it would take for a piece of so many bytes, behind what it owes and is planned. */
uint64_t source_delay(const struct source *s, uint32_t bytes, bool urgent);
uint64_t source_busy(const struct source *s, uint32_t bytes); /* likewise, behind what it owes */
bool source_has_room(const struct source *s, bool urgent);
/* 0, unless it lately lacked something (1) or was late (2): whoever has less is asked first. */
unsigned source_doubt(const struct source *s, uint64_t now);

struct source_ask source_ask(struct source *s, uint32_t bytes, bool urgent, uint64_t now);
void source_gave(struct source *s, const struct source_ask *a, uint64_t now);
void source_late(struct source *s, const struct source_ask *a, uint64_t now);
void source_owes_no_more(struct source *s, const struct source_ask *a); /* once for each */

#endif
